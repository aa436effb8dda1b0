import {
  type Call,
  formatOperation,
  type Operation,
  type Outcome,
  type ScanObservation,
} from '../checkers/history.ts';
import { EventKind, type EventLog } from '../world/event-log.ts';

/** An invoked operation that has no response yet. */
export interface OpenCall {
  readonly client: string;
  readonly key: string;
  readonly call: Call;
  readonly invokedAt: number;
  readonly invokedMs: number;
}

/** Records the invocations and responses of all simulated clients in a total order. */
export class Recorder {
  readonly operations: Operation[] = [];
  readonly scans: ScanObservation[] = [];
  /** Kept separate from `operations`, with each invocation backdated by the read's maximum age. */
  readonly staleReads: Operation[] = [];
  readonly #open = new Set<OpenCall>();
  readonly #events: EventLog;
  readonly #nowMs: () => number;
  /** The time of each position, from 1 on. */
  readonly #marksMs: number[] = [];
  unknown = 0;
  notApplied = 0;

  constructor(events: EventLog, nowMs: () => number) {
    this.#events = events;
    this.#nowMs = nowMs;
  }

  /** Allocates the next position in the event order. */
  mark(): number {
    return this.#marksMs.push(this.#nowMs());
  }

  get nowMs(): number {
    return this.#nowMs();
  }

  invoke(client: string, key: string, call: Call): OpenCall {
    const open = { client, key, call, invokedAt: this.mark(), invokedMs: this.#nowMs() };
    this.#open.add(open);
    this.#events.mix(EventKind.call, open.invokedAt, key.length);
    return open;
  }

  respond(open: OpenCall, outcome: Outcome): Operation {
    this.#open.delete(open);
    if (outcome.kind === 'unknown') this.unknown++;
    if (outcome.kind === 'not-applied') this.notApplied++;
    const operation: Operation = { ...open, respondedAt: this.mark(), respondedMs: this.#nowMs(), outcome };
    this.operations.push(operation);
    const version = 'version' in outcome ? (outcome.version ?? 0) : 0;
    this.#events.mix(EventKind.answer, outcome.kind.length, version);
    this.#events.tell(() => `client ${formatOperation(operation)}`);
    return operation;
  }

  /** Records a completed stale read, whose value must have been current at or after `sinceMs`. */
  readStale(client: string, key: string, sinceMs: number, outcome: Outcome): void {
    const before = this.#marksMs.findLastIndex((ms) => ms < sinceMs) + 1;
    const read: Operation = {
      client,
      key,
      call: { kind: 'get' },
      outcome,
      invokedAt: before + 0.5,
      invokedMs: sinceMs,
      respondedAt: this.mark(),
      respondedMs: this.#nowMs(),
    };
    this.staleReads.push(read);
    this.#events.mix(EventKind.answer, outcome.kind.length, before);
    this.#events.tell(() => `client ${formatOperation(read)}`);
  }

  scanned(scan: ScanObservation): void {
    this.scans.push(scan);
    this.#events.mix(EventKind.answer, scan.records.length, scan.respondedAt);
    this.#events.tell(() => `client ${scan.client} scanned "${scan.prefix}": ${scan.records.length} records`);
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** Returns all operations so far. Pending ones have an unknown outcome. */
  history(): Operation[] {
    const open = [...this.#open].map(
      (call): Operation => ({ ...call, respondedAt: undefined, outcome: { kind: 'unknown' } }),
    );
    return [...this.operations, ...open];
  }
}
