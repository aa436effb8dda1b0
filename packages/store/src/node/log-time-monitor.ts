import { formatRoundedDuration } from '@flotilla/base';
import type { LogSink } from '@flotilla/ports';
import type { StatusProblem } from '@flotilla/wire';
import { AHEAD_RATE, type LogClock } from '../log-clock.ts';

/** Well above what the tolerated skew between clocks can cause. */
const LEAD_MAX_MS = 10_000;

/** Reports log time that is ahead of the clocks, as happens when most clocks are set forward and then corrected. */
export class LogTimeMonitor {
  readonly #stamps: LogClock;
  readonly #log: LogSink;
  #isLogged = false;

  constructor(stamps: LogClock, log: LogSink) {
    this.#stamps = stamps;
    this.#log = log;
  }

  tick(): void {
    const aheadMs = this.#stamps.logLeadMs;
    if (aheadMs <= 0) this.#isLogged = false;
    if (aheadMs <= LEAD_MAX_MS || this.#isLogged) return;
    this.#isLogged = true;
    this.#log.log('warn', 'log-time-ahead', { aheadMs, effect: effectOf(aheadMs) });
  }

  /**
   * Reports a log time that is ahead of the clocks. This is only advice, because it can last for years and an
   * operator cannot end it.
   */
  conditions(): readonly StatusProblem[] {
    const aheadMs = this.#stamps.logLeadMs;
    if (aheadMs <= LEAD_MAX_MS) return [];
    return [
      {
        code: 'log-time-ahead',
        severity: 'advice',
        what: 'log time is ahead of the clocks',
        evidence: `it is ${formatRoundedDuration(aheadMs)} ahead because the clocks were set back: ${effectOf(aheadMs)}`,
        next: 'check the time service; if the clocks were ahead, records with a TTL may have expired early',
        command: 'chronyc tracking',
      },
    ];
  }
}

function effectOf(aheadMs: number): string {
  const percent = Math.round(100 / AHEAD_RATE - 100);
  return `TTLs last ${percent} % longer until the clocks catch up, in about ${formatRoundedDuration(aheadMs / (1 - AHEAD_RATE))}`;
}
