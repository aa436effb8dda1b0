import { Status, type WaitStatus, waitDelays } from '@flotilla/wire';

/** The result of a step that the client must send again. */
export interface Wait {
  readonly status: WaitStatus;
  readonly retryAfterMs: number;
}

export const AGAIN: Wait = { status: Status.notReady, retryAfterMs: waitDelays.deferred };
export const OUT_OF_ORDER: Wait = { status: Status.notReady, retryAfterMs: waitDelays.behind };
export const COPY_OPEN: Wait = { status: Status.throttled, retryAfterMs: 500 };
export const MARKED: Wait = { status: Status.throttled, retryAfterMs: 500 };
