import { elections } from './elections.ts';
import { logs } from './logs.ts';
import { membership } from './membership.ts';
import type { Variant } from './variant.ts';

export type { Variant } from './variant.ts';

/** All faulty variants of the Raft core. */
export const variants: readonly Variant[] = [...elections, ...logs, ...membership];
