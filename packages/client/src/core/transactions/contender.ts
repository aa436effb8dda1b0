import { compareBytes, equalBytes } from '@flotilla/base';
import { CheckKind } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type FailureCode, failure } from '../failure.ts';
import { conflictDelayMs } from '../retry/backoff.ts';
import { Deadline } from '../retry/deadline.ts';
import type { TicketOwner } from './key-queue-call.ts';
import { type Footprint, newPriority, type PlacedCheck } from './parts.ts';
import { Reservation } from './reserve.ts';
import { type Done, Tickets } from './tickets.ts';

/** After this many conflicts a transaction with writes reserves its keys. A reader does so at once, because its ticket covers one key. */
const RESERVE_AFTER = 3;
/**
 * A transaction leaves its queue when this much of its timeout remains. In a queue that is too long, every holder would
 * otherwise reach its deadline during the commit, with an unknown outcome.
 */
const COMMIT_SHARE = 0.1;
const COMMIT_MS_MAX = 1_000;

const ENDED = failure('aborted', 'the transaction has ended');

function queueKeyOf(check: PlacedCheck): Uint8Array {
  return check.scanStart ?? check.key;
}

/** Whether the run wrote the key, or a key in a range that it scanned from there. */
function modifies({ checks, writes }: Footprint, queueKey: Uint8Array): boolean {
  const isWrittenIn = (from: Uint8Array, to: Uint8Array): boolean =>
    writes.some(({ key }) => compareBytes(key, from) >= 0 && (to.length === 0 || compareBytes(key, to) < 0));
  return (
    writes.some(({ key }) => equalBytes(key, queueKey)) ||
    checks.some(
      (check) =>
        check.kind === CheckKind.range &&
        equalBytes(queueKeyOf(check), queueKey) &&
        isWrittenIn(check.key, check.to),
    )
  );
}

/**
 * One transaction over all its runs, and what it does about conflicts. Tickets order it among other transactions. A
 * reservation protects it from writers that take no tickets.
 */
export class Contender implements TicketOwner {
  readonly priority: number;
  readonly startedAtMs: number;
  readonly tickets: Tickets;
  conflicts = 0;
  /** The last run that reached its commit. */
  lastRun: Footprint | undefined;
  readonly #core: ClientCore;
  readonly #waitDeadline: Deadline;
  #reservation: Reservation | undefined;

  constructor(
    core: ClientCore,
    timeoutMs: number,
    priority: number = newPriority(core),
    waitsForTransfers = false,
  ) {
    this.#core = core;
    this.priority = priority;
    this.startedAtMs = core.ports.clock.monoMs();
    const atMs = this.startedAtMs + timeoutMs - Math.min(COMMIT_SHARE * timeoutMs, COMMIT_MS_MAX);
    this.#waitDeadline = new Deadline(core, atMs, waitsForTransfers);
    this.tickets = new Tickets(core, this, () => this.#reservation?.release());
  }

  get waitsUntilMs(): number {
    return this.#waitDeadline.atMs;
  }

  beforeCommit(run: Footprint): void {
    this.lastRun = run;
    if (run.writes.length > 0) this.#reservation?.beforeWrites();
  }

  /** Calls `done` when the transaction should run again. `stale` is the read of `run` that did not hold. */
  afterConflict(run: Footprint, stale: PlacedCheck, done: Done): void {
    const { random, timers } = this.#core.ports;
    const key = queueKeyOf(stale);
    const isQueued = this.tickets.want(key, modifies(run, key));
    this.conflicts++;
    this.#waitDeadline.attemptFailed();
    this.tickets.acquire((reason) => {
      if (reason !== undefined) {
        done(reason);
      } else if (run.writes.length === 0 || this.conflicts >= RESERVE_AFTER) {
        this.#reservation ??= new Reservation(this.#core, this.priority);
        this.#reservation.reserve(run, () => done(undefined));
      } else if (isQueued) {
        done(undefined);
      } else {
        timers.set(conflictDelayMs(random, this.conflicts - 1), () => done(undefined));
      }
    });
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    this.tickets.release(failure(code, message, 'not-applied', {}, cause));
  }

  /** Releases what the transaction holds. `committed` is the last run, if it has committed. */
  end(committed: Footprint | undefined): void {
    this.#reservation?.release();
    if (this.tickets.all.length === 0) return;
    const { hotKeys } = this.#core;
    const { checks = [], writes = [] } = committed ?? {};
    for (const { key, isExclusive, call } of this.tickets.all) {
      if (committed === undefined || !isExclusive) continue;
      // Otherwise transactions that only read the key would keep queueing for it, because they wait for each other.
      if (!modifies(committed, key)) hotKeys.delete(key);
      else if (call?.hasWaited === true) hotKeys.add(key);
    }
    // The group of such a key ends the ticket when it installs the writes. Until then the key may be locked.
    const used = writes.length === 0 ? [] : [...writes, ...checks.filter(({ place }) => place === undefined)];
    this.tickets.release(
      ENDED,
      (ticket) => ticket.isHeld && used.some(({ key }) => equalBytes(key, ticket.key)),
    );
  }
}
