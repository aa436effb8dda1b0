import { demote } from './demote.ts';
import type { StandbyCommandOptions } from './flags.ts';
import { follow } from './follow.ts';
import { promote } from './promote.ts';
import type { Session } from './session.ts';

type Action = (session: Session, options: StandbyCommandOptions) => Promise<void>;

export const standbyActions: Readonly<Record<'follow' | 'promote' | 'demote', Action>> = {
  follow,
  promote,
  demote,
};
