import type { Task } from '@flotilla/base';
import type { Caller } from './caller.ts';

/** One use of transactions or watches, with the checks of its guarantees. Its state survives client crashes. */
export interface Activity {
  /** Keys at which ranges may be split before the first step. */
  readonly keys?: readonly string[];
  /** Performs one random operation. */
  step(caller: Caller): Task;
  /** Reads the final state and checks it, after the last fault. It is repeated if a call fails. */
  finish(caller: Caller): Task;
}
