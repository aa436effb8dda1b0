import { VirtualTime } from '@flotilla/base';
import { CheckFailure } from '../checkers/failure.ts';

/** Far more events than correct code runs in a single instant. */
const EVENTS_AT_ONCE_MAX = 100_000;

/** Virtual time that detects busy loops: endless events at one instant, which would saturate a real CPU. */
export class WatchedTime extends VirtualTime {
  #nowMs = -1;
  #events = 0;

  override runNext(): boolean {
    const didRun = super.runNext();
    const nowMs = this.monoMs();
    if (nowMs === this.#nowMs) this.#events++;
    else this.#events = 0;
    this.#nowMs = nowMs;
    if (this.#events > EVENTS_AT_ONCE_MAX) {
      throw new CheckFailure('liveness', `${EVENTS_AT_ONCE_MAX} events ran without simulated time advancing`);
    }
    return didRun;
  }
}
