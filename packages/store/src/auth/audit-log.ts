import { binaryText } from '@flotilla/base';
import type { LogFields, LogSink } from '@flotilla/ports';

export const AUDIT_EVENT = 'audit';

const WINDOW_MS = 1_000;
/** Records of one kind per window. The first limit keeps one client from hiding the records of others. */
const RECORDS_PER_IDENTITY = 10;
const RECORDS_MAX = 100;

/** A record of the audit log. No field may hold a key, a value, a token or a token's hash. The log sink adds the time. */
export type AuditRecord = {
  readonly identity: string;
  readonly from: string;
  readonly action: string;
  readonly result: string;
  readonly details?: LogFields | undefined;
};

/** Writes records of one kind up to a fixed rate, and counts the rest. */
class LimitedLog {
  readonly #write: (fields: LogFields) => void;
  readonly #now: () => number;
  /** The records of this window, by identity. */
  readonly #counts = new Map<string, number>();
  readonly #subjects = new Set<string>();
  #recorded = 0;
  #omitted = 0;
  #windowEndsAt = 0;

  constructor(write: (fields: LogFields) => void, now: () => number) {
    this.#write = write;
    this.#now = now;
  }

  /** Adds a record, within the limit of its identity. A window has one record for each `subject`. */
  add(record: LogFields & Pick<AuditRecord, 'identity'>, subject?: string): void {
    if (subject !== undefined && this.#subjects.has(subject)) return;
    const count = this.#counts.get(record.identity) ?? 0;
    if (count >= RECORDS_PER_IDENTITY || this.#recorded >= RECORDS_MAX) {
      this.#omitted++;
      return;
    }
    if (this.#recorded++ === 0) this.#windowEndsAt = this.#now() + WINDOW_MS;
    this.#counts.set(record.identity, count + 1);
    if (subject !== undefined) this.#subjects.add(subject);
    this.#write(record);
  }

  tick(): void {
    if (this.#recorded === 0 || this.#now() < this.#windowEndsAt) return;
    if (this.#omitted > 0) this.#write({ omitted: this.#omitted });
    this.#counts.clear();
    this.#subjects.clear();
    this.#recorded = 0;
    this.#omitted = 0;
  }
}

/** Writes audit records to the store's log: every administrative change, and denials and range deletes up to a fixed rate. */
export class AuditLog {
  readonly #log: LogSink;
  readonly #denials: LimitedLog;
  readonly #rangeDeletes: LimitedLog;

  constructor(log: LogSink, now: () => number) {
    this.#log = log;
    this.#denials = new LimitedLog(
      (fields) => log.log('warn', AUDIT_EVENT, { ...fields, result: 'denied' }),
      now,
    );
    this.#rangeDeletes = new LimitedLog(
      (fields) => log.log('info', AUDIT_EVENT, { ...fields, action: 'deleteRange', result: 'allowed' }),
      now,
    );
  }

  record(record: AuditRecord): void {
    this.#log.log('info', AUDIT_EVENT, record);
  }

  denied(record: Omit<AuditRecord, 'result'>): void {
    this.#denials.add(record);
  }

  rangeDelete(client: Pick<AuditRecord, 'identity' | 'from'>, end: Uint8Array): void {
    this.#rangeDeletes.add(client, `${client.identity} ${client.from} ${binaryText(end)}`);
  }

  tick(): void {
    this.#denials.tick();
    this.#rangeDeletes.tick();
  }
}
