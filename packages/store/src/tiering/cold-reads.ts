import type { Writer } from '@flotilla/base';
import type { ColdHole } from '@flotilla/kv';
import type { ClientConnection } from '../rpc/client-connection.ts';
import type { TierContext } from './context.ts';
import type { ColdFailure, Load, ValueCache } from './value-cache.ts';

/** The part of `readBytes` that replies may take while they wait for values. Further ones must be retried. */
const WAITING_SHARE = 1 / 2;
/** Below the time after which a client repeats a poll or a step of a backup. */
const WHOLE_WAIT_MS = 1_500;
const CROWDED: ColdFailure = { kind: 'unavailable', why: 'the client has not read its earlier replies' };

interface ColdReply {
  readonly out: Writer;
  /** The holes of each result. A result receives all its values or none. */
  readonly results: readonly (readonly ColdHole[])[];
  /** How long the reply may wait for fetches. */
  readonly waitMs: number;
  /** See `ValueCache.failureOf`. */
  readonly currentAtMs: number;
  /** If present, a lost value does not fail its result. The caller must remove the holes that it receives here. */
  readonly onLost?: ((hole: ColdHole) => void) | undefined;
}

/** Fills the holes of replies with cold values. */
export class ColdReads {
  readonly #context: TierContext;
  readonly #cache: ValueCache;
  #waitingBytes = 0;

  constructor(context: TierContext, cache: ValueCache) {
    this.#context = context;
    this.#cache = cache;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /**
   * Passes `done` the failure of each result, or undefined for one that is complete. A failed result still has holes, and must
   * not be sent. Its fetches continue for the retry. If the reply has waited, no turn may follow to send it.
   */
  fill(
    { out, results, waitMs, currentAtMs, onLost }: ColdReply,
    done: (failures: readonly (ColdFailure | undefined)[], hasWaited: boolean) => void,
  ): void {
    const cache = this.#cache;
    const loads = results.map((holes) => cache.ask(holes.map(({ value }) => value)));
    cache.send();
    const copyAll = (): (ColdFailure | undefined)[] =>
      results.map((holes, at) => {
        const failure =
          onLost === undefined
            ? cache.failureOf(loads[at], currentAtMs)
            : this.#failureExceptLoss(loads[at], currentAtMs);
        if (failure === undefined) this.#copy(out, holes, loads[at] ?? [], onLost);
        return failure;
      });
    const pending = loads.flatMap((each) => each ?? []).filter(({ fetched }) => fetched === undefined);
    const bytes = out.bytes.length;
    const isFull = this.#waitingBytes >= WAITING_SHARE * this.#context.tuning.readBytes;
    // While the object store is slow, waiting would only delay the client's other calls.
    if (pending.length === 0 || cache.lagMs >= waitMs || isFull) {
      done(copyAll(), false);
      return;
    }
    this.#waitingBytes += bytes;
    cache.whenFetched(pending, waitMs, () => {
      this.#waitingBytes -= bytes;
      done(copyAll(), true);
    });
  }

  /** Like `fill`, for a reply that has one result and delays no other call. What `done` writes is sent. */
  fillWhole(
    connection: ClientConnection,
    out: Writer,
    holes: readonly ColdHole[],
    currentAtMs: number,
    done: (failure: ColdFailure | undefined) => void,
    onLost?: ColdReply['onLost'],
  ): void {
    this.fill(
      { out, results: [holes], waitMs: WHOLE_WAIT_MS, currentAtMs, onLost },
      ([failure], hasWaited) => {
        done(hasWaited && connection.isCrowded() ? CROWDED : failure);
        if (hasWaited) connection.flush();
      },
    );
  }

  #failureExceptLoss(loads: readonly Load[] | undefined, currentAtMs: number): ColdFailure | undefined {
    const cache = this.#cache;
    const others = loads?.filter((load) => cache.failureOf([load], currentAtMs)?.kind !== 'lost');
    const failure = cache.failureOf(others, currentAtMs);
    if (failure !== undefined) for (const load of loads ?? []) load.awaitedAtMs = this.#context.now();
    return failure;
  }

  #copy(out: Writer, holes: readonly ColdHole[], loads: readonly Load[], onLost: ColdReply['onLost']): void {
    const { counters } = this.#context;
    for (const [at, load] of loads.entries()) {
      const hole = holes[at] as ColdHole;
      if (load.fetched?.kind !== 'value') {
        onLost?.(hole);
        continue;
      }
      out.bytes.set(load.fetched.bytes, hole.at);
      counters.coldReads++;
      if (load.isUsed) counters.cacheHits++;
      load.isUsed = true;
      this.#cache.close(load);
    }
  }
}
