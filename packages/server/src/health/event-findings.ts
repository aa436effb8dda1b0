import type { StoreId } from '@flotilla/base';
import type { Clock, LogFields, LogLevel, LogSink } from '@flotilla/ports';
import type { StatusProblem } from '@flotilla/wire';
import { eventClasses, type LastingCondition } from './event-classes.ts';

const FIELD_LENGTH_MAX = 250;

/** Events of one condition without a quiet period between them. */
interface Series {
  readonly firstAtMs: number;
  readonly lastAtMs: number;
  /** Describes the last event. */
  readonly evidence: string;
}

/**
 * Passes a store's log on, and reports the lasting conditions in it. It keeps one record per condition, however many
 * callers cause the events.
 */
export class EventFindings implements LogSink {
  readonly #storeId: StoreId;
  readonly #sink: LogSink;
  readonly #clock: Pick<Clock, 'monoMs'>;
  readonly #series = new Map<LastingCondition, Series>();

  constructor(storeId: StoreId, sink: LogSink, clock: Pick<Clock, 'monoMs'>) {
    this.#storeId = storeId;
    this.#sink = sink;
    this.#clock = clock;
  }

  log(level: LogLevel, event: string, fields: LogFields): void {
    this.#sink.log(level, event, fields);
    const eventClass = eventClasses[event];
    if (eventClass === undefined || !('lasting' in eventClass)) return;
    const { lasting } = eventClass;
    const condition = typeof lasting === 'function' ? lasting(fields) : lasting;
    if (condition === undefined) return;
    const lastAtMs = this.#clock.monoMs();
    const firstAtMs = this.#current(condition)?.firstAtMs ?? lastAtMs;
    this.#series.set(condition, { firstAtMs, lastAtMs, evidence: describe(event, fields) });
  }

  conditions(): StatusProblem[] {
    return [...this.#series.keys()].flatMap((condition) => {
      const { code, severity, what, next, afterMs } = condition;
      const series = this.#current(condition);
      if (series === undefined || series.lastAtMs - series.firstAtMs < afterMs) return [];
      return {
        code,
        severity,
        what: `store ${this.#storeId} ${what}`,
        evidence: series.evidence,
        next,
        command: '',
      };
    });
  }

  #current(condition: LastingCondition): Series | undefined {
    const series = this.#series.get(condition);
    return series !== undefined && this.#clock.monoMs() - series.lastAtMs < condition.quietMs
      ? series
      : undefined;
  }
}

/** A caller chooses some of the values, and they are printed on terminals. */
function describe(event: string, fields: LogFields): string {
  const details = Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([name, value]) => `${name}: ${String(value).slice(0, FIELD_LENGTH_MAX).replace(/\p{C}/gu, ' ')}`);
  return `it logged ${event} (${details.join('; ')})`;
}
