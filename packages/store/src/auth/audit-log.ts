import type { LogFields, LogSink } from '@flotilla/ports';
import { type CountDeleted, type RangeCommand, RangeDeleteAudit } from './range-delete-audit.ts';

export const AUDIT_EVENT = 'audit';

const WINDOW_MS = 1_000;
/** Records of one kind per window. The first limit keeps one client from hiding the records of others. */
const RECORDS_PER_IDENTITY = 10;
const RECORDS_MAX = 100;

/** A record of the audit log. It holds no value, token or hash, and no key except the bounds of a range delete. The log sink adds the time. */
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
  #recorded = 0;
  #omitted = 0;
  #windowEndsAt = 0;

  constructor(write: (fields: LogFields) => void, now: () => number) {
    this.#write = write;
    this.#now = now;
  }

  /** Adds a record. Returns false if it exceeds a limit. */
  add(record: LogFields & Pick<AuditRecord, 'identity'>): boolean {
    const count = this.#counts.get(record.identity) ?? 0;
    if (count >= RECORDS_PER_IDENTITY || this.#recorded >= RECORDS_MAX) {
      this.#omitted++;
      return false;
    }
    if (this.#recorded++ === 0) this.#windowEndsAt = this.#now() + WINDOW_MS;
    this.#counts.set(record.identity, count + 1);
    this.#write(record);
    return true;
  }

  tick(): void {
    if (this.#recorded === 0 || this.#now() < this.#windowEndsAt) return;
    if (this.#omitted > 0) this.#write({ omitted: this.#omitted });
    this.#counts.clear();
    this.#recorded = 0;
    this.#omitted = 0;
  }
}

/** Writes audit records to the store's log: every administrative change, and denials and range deletes up to a fixed rate. */
export class AuditLog {
  readonly #log: LogSink;
  readonly #denials: LimitedLog;
  readonly #rangeStarts: LimitedLog;
  readonly #rangeDeletes: RangeDeleteAudit;

  constructor(log: LogSink, now: () => number) {
    this.#log = log;
    this.#denials = new LimitedLog(
      (fields) => log.log('warn', AUDIT_EVENT, { ...fields, result: 'denied' }),
      now,
    );
    this.#rangeStarts = new LimitedLog(
      (fields) => log.log('info', AUDIT_EVENT, { ...fields, action: 'deleteRange', result: 'allowed' }),
      now,
    );
    this.#rangeDeletes = new RangeDeleteAudit(
      {
        started: (record) => this.#rangeStarts.add(record),
        counted: (record) => log.log('info', AUDIT_EVENT, { action: 'deleteRange', ...record }),
      },
      now,
    );
  }

  record(record: AuditRecord): void {
    this.#log.log('info', AUDIT_EVENT, record);
  }

  denied(record: Omit<AuditRecord, 'result'>): void {
    this.#denials.add(record);
  }

  rangeDelete(client: Pick<AuditRecord, 'identity' | 'from'>, range: RangeCommand): CountDeleted {
    return this.#rangeDeletes.add(client, range);
  }

  tick(): void {
    this.#denials.tick();
    this.#rangeStarts.tick();
    this.#rangeDeletes.tick();
  }
}
