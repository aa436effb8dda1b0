import type { LogFields, LogSink } from '@flotilla/ports';

export const AUDIT_EVENT = 'audit';

const WINDOW_MS = 1_000;
/** Denials recorded per window. The first limit keeps one client from hiding the denials of others. */
const DENIALS_PER_IDENTITY = 10;
const DENIALS_MAX = 100;

/** No field may hold a key, a value, a token or a token's hash. The log sink adds the time. */
export type AuditRecord = {
  readonly identity: string;
  readonly from: string;
  readonly action: string;
  readonly result: string;
  readonly details?: LogFields | undefined;
};

/** Writes audit records to the store's log: every administrative change, and denials up to a fixed rate. */
export class AuditLog {
  readonly #log: LogSink;
  readonly #now: () => number;
  /** Recorded denials of this window, by identity. */
  readonly #counts = new Map<string, number>();
  #recorded = 0;
  #omitted = 0;
  #windowEndsAt = 0;

  constructor(log: LogSink, now: () => number) {
    this.#log = log;
    this.#now = now;
  }

  record(record: AuditRecord): void {
    this.#log.log('info', AUDIT_EVENT, record);
  }

  denied(record: Omit<AuditRecord, 'result'>): void {
    const count = this.#counts.get(record.identity) ?? 0;
    if (count >= DENIALS_PER_IDENTITY || this.#recorded >= DENIALS_MAX) {
      this.#omitted++;
      return;
    }
    if (this.#recorded++ === 0) this.#windowEndsAt = this.#now() + WINDOW_MS;
    this.#counts.set(record.identity, count + 1);
    this.#log.log('warn', AUDIT_EVENT, { ...record, result: 'denied' });
  }

  tick(): void {
    if (this.#recorded === 0 || this.#now() < this.#windowEndsAt) return;
    if (this.#omitted > 0) this.#log.log('warn', AUDIT_EVENT, { result: 'denied', omitted: this.#omitted });
    this.#counts.clear();
    this.#recorded = 0;
    this.#omitted = 0;
  }
}
