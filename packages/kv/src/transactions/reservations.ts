import { BusyMap, binaryText } from '@flotilla/base';
import type { Attempt, Commit, Part, Prepare } from '@flotilla/wire';
import { lockMemory } from './lock-memory.ts';
import { checkSpans, type Span, SpanSet, writeSpans } from './spans.ts';

/** How long a reservation lasts, and the least time for which a waiter's attempt protects it, in ms of log time. */
const LIFE_MS = 1_000;
/** How long a waiter or a delayed write is remembered after an attempt. */
const MEMORY_MS = 5_000;
/** An operation that locks have blocked for this long holds off new locks. */
const STARVED_MS = 100;
/** The most reservations, and the most waiters, in one shard. Further ones are ignored. */
const COUNT_MAX = 64;
/** The most delayed writes that one shard remembers. A further one counts as new in each attempt. */
const DELAYED_MAX = 1_024;

interface Reservation {
  readonly keys: SpanSet;
  readonly memoryBytes: number;
  readonly untilMs: number;
  /** Its position in the order in which the shard's reservations began. */
  readonly turn: number;
}

interface DelayedWrite {
  /** The turn of the last reservation that began before the write was first refused. */
  readonly turn: number;
  readonly lastMs: number;
}

/** The first and the last attempt of a waiter, and the end of its protection. */
interface Wait {
  readonly sinceMs: number;
  readonly lastMs: number;
  readonly untilMs: number;
}

interface Waiter extends Wait {
  readonly keys: SpanSet;
  readonly span: Span;
  readonly isWrite: boolean;
}

interface WaitingAttempt extends Wait {
  readonly priority: number;
  readonly checks: SpanSet;
  readonly writes: SpanSet;
  readonly memoryBytes: number;
}

type Claimant = Pick<Prepare | Commit, 'attempt' | 'priority'>;

function nameOf({ session, seq }: Attempt): string {
  return `${seq}/${binaryText(session)}`;
}

function memoryOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { from, to }) => sum + lockMemory.spanBytes + from.length + to.length, 0);
}

/** The protection must last until the next attempt, even if the client is distant or slow. */
function continued(wait: Wait | undefined, nowMs: number): Wait {
  const { sinceMs = nowMs, lastMs = nowMs } = wait ?? {};
  return { sinceMs, lastMs: nowMs, untilMs: nowMs + Math.max(LIFE_MS, 2 * (nowMs - lastMs)) };
}

/**
 * Protects starved operations in one shard. This state is not replicated and does not affect apply: the leader
 * only consults it to throttle new proposals. Losing it delays an operation, but cannot change a result.
 */
export class Reservations {
  /** The keys that a transaction is about to read again, by its priority. */
  readonly #reads = new BusyMap<number, Reservation>();
  /** The writes that a reservation has refused, by ID, in the order of their last refusals. */
  readonly #delayed = new BusyMap<string, DelayedWrite>();
  /** Plain operations that met a lock, by kind and first key. */
  readonly #waiters = new BusyMap<string, Waiter>();
  /** Attempts that met the locks of younger transactions, by name. Overlapping locks would never leave them a gap. */
  readonly #attempts = new BusyMap<string, WaitingAttempt>();
  #lastTurn = 0;

  get isEmpty(): boolean {
    return this.#reads.size + this.#waiters.size + this.#attempts.size === 0;
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  get hasReads(): boolean {
    return this.#reads.size > 0;
  }

  /** Forgets what has expired. Returns the memory of what grows with the size of a transaction. */
  memoryAt(nowMs: number): number {
    if (this.isEmpty && this.#delayed.size === 0) return 0;
    this.#expire(nowMs);
    let bytes = 0;
    for (const { memoryBytes } of this.#reads.values()) bytes += memoryBytes;
    for (const { memoryBytes } of this.#attempts.values()) bytes += memoryBytes;
    return bytes;
  }

  /** Replaces the transaction's reservation, which keeps its turn. Without keys, it ends it. */
  reserve(priority: number, spans: readonly Span[], nowMs: number): void {
    this.#expire(nowMs);
    if (spans.length === 0) {
      this.release(priority);
    } else if (this.#reads.size < COUNT_MAX || this.#reads.has(priority)) {
      const turn = this.#reads.get(priority)?.turn ?? ++this.#lastTurn;
      const memoryBytes = memoryOf(spans);
      this.#reads.set(priority, { keys: new SpanSet(spans), memoryBytes, untilMs: nowMs + LIFE_MS, turn });
    }
  }

  release(priority: number): void {
    this.#reads.delete(priority);
  }

  /** Records whether a plain operation had to wait. `name` is the same in each of its attempts. */
  noteAttempt(
    span: Span,
    isWrite: boolean,
    isBlocked: boolean,
    nowMs: number,
    name = `${isWrite ? 'w' : 'r'}${span.from}`,
  ): void {
    this.#expire(nowMs);
    const wait = continued(this.#waiters.get(name), nowMs);
    this.#waiters.delete(name);
    if (!isBlocked || this.#waiters.size >= COUNT_MAX) return;
    this.#waiters.set(name, { span, keys: new SpanSet([span]), isWrite, ...wait });
  }

  /** Records that a command with this part has met the lock of a younger transaction, in any of its shards. */
  noteWait({ attempt, priority }: Claimant, part: Part, nowMs: number): void {
    this.#expire(nowMs);
    const name = nameOf(attempt);
    const earlier = this.#attempts.get(name);
    if (earlier === undefined && this.#attempts.size >= COUNT_MAX) return;
    const [checks, writes] = [checkSpans(part), writeSpans(part)];
    this.#attempts.set(name, {
      priority,
      checks: new SpanSet(checks),
      writes: new SpanSet(writes),
      memoryBytes: memoryOf(checks) + memoryOf(writes),
      ...continued(earlier, nowMs),
    });
  }

  /** A wait must not outlast its attempt, because the transaction may then queue behind those that it delays. */
  endWait(attempt: Attempt): void {
    if (this.#attempts.size > 0) this.#attempts.delete(nameOf(attempt));
  }

  /** Whether the locks of a prepare would block an older, starved transaction. Waiters do not delay each other. */
  delaysLocks(
    { attempt, priority }: Claimant,
    checks: readonly Span[],
    writes: readonly Span[],
    nowMs: number,
  ): boolean {
    if (this.#attempts.size === 0 || this.#attempts.has(nameOf(attempt))) return false;
    for (const waiter of this.#attempts.values()) {
      const isStarved = nowMs < waiter.untilMs && waiter.lastMs - waiter.sinceMs >= STARVED_MS;
      if (waiter.priority >= priority || !isStarved) continue;
      if (checks.some((span) => waiter.writes.overlaps(span))) return true;
      if (writes.some((span) => waiter.writes.overlaps(span) || waiter.checks.overlaps(span))) return true;
    }
    return false;
  }

  /**
   * Whether an older transaction has reserved one of the keys. A plain write has infinite `priority`.
   *
   * A reservation never delays a write that was first refused before it began. So a write waits only for the reservations
   * that it met, and only the writes that were already waiting pass a reservation. `id` is the same in every attempt of a write.
   */
  delaysWrites(id: string, writes: readonly Span[], priority: number, nowMs: number): boolean {
    this.#expire(nowMs);
    const turn = this.#delayed.get(id)?.turn ?? this.#lastTurn;
    for (const [holder, reservation] of this.#reads) {
      if (holder >= priority || reservation.turn > turn) continue;
      if (!writes.some((span) => reservation.keys.overlaps(span))) continue;
      // An admitted write is not forgotten, because it may still meet a lock.
      this.#delayed.delete(id);
      if (this.#delayed.size < DELAYED_MAX) this.#delayed.set(id, { turn, lastMs: nowMs });
      return true;
    }
    return false;
  }

  /** Returns the starved plain operations that these locks would block. */
  starvedBy(checks: readonly Span[], writes: readonly Span[], nowMs: number): readonly Waiter[] {
    this.#expire(nowMs);
    return [...this.#waiters.values()].filter(({ keys, isWrite, sinceMs, untilMs }) => {
      const overlaps = (span: Span): boolean => keys.overlaps(span);
      const isStarved = nowMs < untilMs && nowMs - sinceMs >= STARVED_MS;
      return isStarved && (writes.some(overlaps) || (isWrite && checks.some(overlaps)));
    });
  }

  #expire(nowMs: number): void {
    for (const [priority, { untilMs }] of this.#reads) if (untilMs <= nowMs) this.#reads.delete(priority);
    for (const [id, { lastMs }] of this.#delayed) {
      if (nowMs < lastMs + MEMORY_MS) break;
      this.#delayed.delete(id);
    }
    for (const [name, { lastMs }] of this.#waiters)
      if (lastMs + MEMORY_MS <= nowMs) this.#waiters.delete(name);
    for (const [name, { lastMs }] of this.#attempts)
      if (lastMs + MEMORY_MS <= nowMs) this.#attempts.delete(name);
  }
}
