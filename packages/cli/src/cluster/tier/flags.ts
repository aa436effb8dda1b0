import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { durationOf } from '../../framework/globals.ts';

export const tierFlags = {
  after: [
    '--after <time>',
    'offload values that have not been written for this long, like 30d',
    { parse: durationOf },
  ],
  wait: ['--wait', 'show progress until the pass has finished, as recall always does'],
  plan: ['--plan', 'dry run: check the change and describe it'],
} as const satisfies Flags;
export type TierOptions = OptionsOf<typeof tierFlags>;
