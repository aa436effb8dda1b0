import type { ColdValue } from '@flotilla/kv';
import type { TierContext } from './context.ts';
import { type Fetch, type Fetched, ValueReader } from './value-reader.ts';

const REQUESTS_MAX = 32;
/** The memory of a load, apart from the key and the value. */
const LOAD_BYTES = 768;
/** Longer than a client's backoff. */
const KEEP_MS = 3_000;
/** A value is not requested more often during an outage. */
const REFETCH_MS = 100;

/** One cold value on its way to clients. */
export interface Load {
  readonly id: string;
  readonly weight: number;
  /** Undefined until the fetch has ended. */
  fetched: Fetched | undefined;
  /** When the fetch ended, or the value was last asked for. */
  atMs: number;
  /** When a reply that omits lost values last had to be retried. Its failed fetches are kept until all others have ended. */
  awaitedAtMs: number;
  /** A client has received the value, or its loss has been reported. */
  isUsed: boolean;
  waiters: Set<(load: Load) => void> | undefined;
}

/** Why a call cannot have its values yet. Only `lost` is final; `unconfirmed` is a loss for which the stub may be outdated. */
export interface ColdFailure {
  readonly kind: 'fetching' | 'unavailable' | 'unconfirmed' | 'lost';
  readonly why: string;
}

const FETCHING: ColdFailure = { kind: 'fetching', why: 'a cold value is still being fetched' };
const NO_ROOM: ColdFailure = { kind: 'unavailable', why: 'the store is fetching too many cold values' };

export function loadId({ object, offset }: ColdValue): string {
  return `${object}/${offset}`;
}

/**
 * Holds the cold values that clients have asked for. A call that cannot wait for a fetch finds the value here when it is
 * retried, so an open load is not evicted before it has been used, however small the cache is.
 */
export class ValueCache {
  readonly #context: TierContext;
  readonly #reader: ValueReader;
  readonly #open = new Map<string, Load>();
  /** The least recently used comes first. */
  readonly #recent = new Map<string, Load>();
  #unsent: Fetch[] = [];
  #openBytes = 0;
  #recentBytes = 0;

  constructor(context: TierContext) {
    this.#context = context;
    this.#reader = new ValueReader(context, REQUESTS_MAX);
  }

  get lagMs(): number {
    return this.#reader.lagMs;
  }

  /** Opens loads for all values, or for none if there is no room. One call may exceed the limit. Call `send` afterwards. */
  ask(values: readonly ColdValue[]): readonly Load[] | undefined {
    const isKnown = (id: string): boolean => this.#open.has(id) || this.#recent.has(id);
    if (this.#openBytes >= this.#context.tuning.readBytes && !values.every((value) => isKnown(loadId(value))))
      return undefined;
    return values.map((value) => this.#load(value));
  }

  /** Starts the fetches together, so that they can share requests. */
  send(): void {
    if (this.#unsent.length === 0) return;
    const fetches = this.#unsent;
    this.#unsent = [];
    this.#reader.read(fetches);
  }

  /** Calls back, never synchronously, once all fetches have ended or the time is up. */
  whenFetched(loads: readonly Load[], waitMs: number, done: () => void): void {
    const { timers, isStopped } = this.#context;
    const pending = new Set(loads.filter(({ fetched }) => fetched === undefined));
    const onFetched = (load: Load): void => {
      pending.delete(load);
      if (pending.size > 0) return;
      timers.clear(timer);
      done();
    };
    const timer = timers.set(pending.size === 0 ? 0 : waitMs, () => {
      for (const { waiters } of pending) waiters?.delete(onFetched);
      if (!isStopped()) done();
    });
    for (const load of pending) {
      load.waiters ??= new Set();
      load.waiters.add(onFetched);
    }
  }

  /**
   * Returns undefined if all values are here. `currentAtMs` is a time at or after which the stubs were current. Collection may
   * delete the object of an outdated stub, so a value is lost only if its fetch had already failed by then.
   */
  failureOf(loads: readonly Load[] | undefined, currentAtMs: number): ColdFailure | undefined {
    if (loads === undefined) return NO_ROOM;
    let failure: ColdFailure | undefined;
    for (const load of loads) {
      const { fetched } = load;
      if (fetched === undefined) failure ??= FETCHING;
      else if (fetched.kind === 'value') continue;
      else if (fetched.kind === 'unavailable') failure = { kind: 'unavailable', why: fetched.why };
      else if (load.atMs >= currentAtMs) failure = { kind: 'unconfirmed', why: fetched.why };
      else {
        if (!load.isUsed) this.#context.reportLoss(fetched.why);
        load.isUsed = true;
        return { kind: 'lost', why: `${fetched.why}; restore the object, or overwrite the key` };
      }
    }
    return failure;
  }

  /** Marks a load as no longer awaited, so that its value may be evicted. */
  close(load: Load): void {
    if (this.#open.get(load.id) !== load) return;
    this.#open.delete(load.id);
    this.#openBytes -= load.weight;
    if (load.fetched?.kind !== 'value') return;
    this.#recent.set(load.id, load);
    this.#recentBytes += load.weight;
    const { cacheBytes } = this.#context.tuning;
    if (this.#recentBytes <= cacheBytes) return;
    // Finding the first entry of a map takes time in proportion to the deleted ones, so several are evicted at once.
    for (const oldest of this.#recent.values()) {
      if (this.#recentBytes <= cacheBytes - cacheBytes / 16) break;
      this.#evict(oldest);
    }
  }

  /** Closes the loads for which no client has returned. */
  expire(): void {
    const limitMs = this.#context.now() - KEEP_MS;
    for (const load of this.#open.values())
      if (load.fetched !== undefined && Math.max(load.atMs, load.awaitedAtMs) < limitMs) this.close(load);
  }

  #load(value: ColdValue): Load {
    const id = loadId(value);
    const nowMs = this.#context.now();
    let load = this.#open.get(id);
    if (load?.fetched?.kind === 'unavailable' && nowMs - load.atMs >= REFETCH_MS) {
      this.close(load);
      load = undefined;
    }
    if (load === undefined) {
      load = this.#recent.get(id);
      if (load === undefined) load = this.#fetch(id, value);
      else this.#reuse(load);
      this.#open.set(id, load);
      this.#openBytes += load.weight;
    }
    if (load.fetched?.kind === 'value') load.atMs = nowMs;
    return load;
  }

  #fetch(id: string, value: ColdValue): Load {
    const weight = LOAD_BYTES + value.key.length + value.length;
    const load: Load = {
      id,
      weight,
      fetched: undefined,
      atMs: 0,
      awaitedAtMs: 0,
      isUsed: false,
      waiters: undefined,
    };
    const done = (fetched: Fetched): void => {
      const { waiters = [] } = load;
      load.fetched = fetched;
      load.atMs = this.#context.now();
      load.waiters = undefined;
      for (const waiter of waiters) waiter(load);
    };
    this.#unsent.push({ value, done });
    return load;
  }

  /**
   * Prepares a loaded value for further use. The value will outlive those that were fetched with it, so it must not
   * retain their buffer.
   */
  #reuse(load: Load): void {
    const { fetched } = load;
    if (fetched?.kind === 'value' && fetched.bytes.length < fetched.bytes.buffer.byteLength)
      load.fetched = { kind: 'value', bytes: new Uint8Array(fetched.bytes) };
    this.#evict(load);
  }

  #evict({ id, weight }: Load): void {
    this.#recent.delete(id);
    this.#recentBytes -= weight;
  }
}
