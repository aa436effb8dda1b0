import { FlotillaError, quote, startsWithBytes } from '@flotilla/base';
import type { WatchFilter } from '@flotilla/wire';
import { scan } from '../calls/ranges.ts';
import type { Scope } from '../calls/scope.ts';
import { nextTurn, sleep } from '../calls/timer.ts';
import { failure, type StreamEvent, WatchStream } from '../core/index.ts';
import {
  ClosedError,
  ClusterClosedError,
  CursorExpiredError,
  errorOf,
  InvalidArgumentError,
} from '../errors.ts';
import { adviceByName, checkOptions, limitArguments, type OptionRules } from '../options/check.ts';
import { prefixAdvice } from '../options/rules.ts';
import { printable } from '../printable.ts';
import { checkSignal, watchSignal } from '../promise-operations.ts';
import { type Bytes, KeyRecord, keyOf, textOf, wholeNumber } from '../values.ts';
import { Emitter } from './emitter.ts';
import { type MirrorLimits, MirrorTable } from './mirror-table.ts';
import { prefixFilter, takeVisible } from './watch.ts';

const KEYS_MAX = 100_000;
const BYTES_MAX = 67_108_864;
/** A reload waits up to this long, so that the mirrors of many clients do not scan at once. */
const RELOAD_JITTER_MS = 1_000;

/** The options of `mirror`. */
export interface MirrorOptions {
  /** The keys to copy. The empty prefix matches every key. */
  readonly prefix: Bytes;
  /** With more keys, the mirror stops with `MirrorFullError`. Default: 100,000. */
  readonly maxKeys?: number;
  /** The same limit for the total size of the keys and values. Default: 64 MiB. */
  readonly maxBytes?: number;
  /** Closes the mirror, or cancels its loading. */
  readonly signal?: AbortSignal;
}

const mirrorRules: OptionRules<MirrorOptions> = {
  options: { prefix: 'value', maxKeys: 'value', maxBytes: 'value', signal: 'value' },
  advice: adviceByName(prefixAdvice),
  suggest: () => 'use { prefix }',
};

/** The argument of a mirror's `change` event. */
export interface MirrorChange {
  /** The key as text. For a key that is not UTF-8 use `keyBytes`. */
  readonly key: string;
  /** The exact key. */
  readonly keyBytes: Uint8Array;
  /** The new record; undefined if the key was deleted. */
  readonly record: KeyRecord | undefined;
  /** The replaced record; undefined if the key was created. */
  readonly previous: KeyRecord | undefined;
}

/** The events of a mirror, with the argument of each. */
export interface MirrorEvents {
  /** A key has changed. */
  readonly change: MirrorChange;
  /** The mirror has stopped permanently, for this reason; undefined after `close()`. */
  readonly close: Error | undefined;
}

/** Sees each record before the mirror has it. The mirror waits for it, and stops after an error. The signal says that it has stopped. */
type Prepare = (record: KeyRecord, stop: AbortSignal) => Promise<void>;

/**
 * A local copy of the keys with a prefix, which a watch keeps current. Created by `db.mirror`. It emits two events:
 *
 * - `change`, with a {@link MirrorChange}, after a key has changed.
 * - `close`, when it has stopped permanently: with the error, or with undefined after `close()`.
 */
export class Mirror extends Emitter<MirrorEvents> implements Iterable<KeyRecord>, Disposable {
  readonly #scope: Scope;
  readonly #filter: WatchFilter;
  readonly #prefix: Uint8Array;
  readonly #limits: MirrorLimits;
  readonly #prepare: Prepare | undefined;
  readonly #stop = new AbortController();
  readonly #unwatch: () => void;
  #table: MirrorTable;
  #confirmedAtMs = Number.NEGATIVE_INFINITY;
  #stream: WatchStream | undefined;
  #wake: (() => void) | undefined;
  #error: Error | undefined;

  /** @internal */
  static async open(scope: Scope, options: MirrorOptions, prepare?: Prepare): Promise<Mirror> {
    checkOptions('a mirror', options, mirrorRules);
    checkSignal(options.signal);
    if (options.prefix === undefined) {
      throw new InvalidArgumentError("a mirror needs a prefix; prefix: '' mirrors everything");
    }
    const mirror = new Mirror(scope, options, prepare);
    try {
      void mirror.#run(await mirror.#load());
    } catch (error) {
      mirror.#end(error as Error);
      throw mirror.#error;
    }
    return mirror;
  }

  private constructor(
    scope: Scope,
    { prefix, maxKeys = KEYS_MAX, maxBytes = BYTES_MAX, signal }: MirrorOptions,
    prepare: Prepare | undefined,
  ) {
    super();
    this.#scope = scope;
    this.#prepare = prepare;
    this.#filter = prefixFilter(scope.keys, prefix);
    this.#prefix = scope.keys.visible(this.#filter.key);
    this.#limits = {
      maxKeys: wholeNumber(maxKeys, 'maxKeys', 1),
      maxBytes: wholeNumber(maxBytes, 'maxBytes', 1),
    };
    this.#table = new MirrorTable(this.#limits);
    this.#unwatch = watchSignal(signal, {
      giveUp: (code, message, cause) => this.#end(errorOf(failure(code, message, 'not-applied', {}, cause))),
    });
  }

  /**
   * How far the mirror may be behind, in ms: it has every older change. It stays below about 10 seconds while the
   * cluster is reachable, and grows while any of the mirror's shards is not, or while the cluster is closed.
   */
  get age(): number {
    return Math.max(0, this.#scope.core.ports.clock.monoMs() - this.#confirmedAtMs);
  }

  /** The number of records. */
  get size(): number {
    return this.#current.size;
  }

  /** Returns the record of a key, which includes the prefix. The record is shared: do not modify it. */
  get(key: Bytes): KeyRecord | undefined {
    const bytes = keyOf(key);
    if (startsWithBytes(bytes, this.#prefix)) return this.#current.get(bytes);
    throw new InvalidArgumentError(
      `${quote(textOf(bytes))} is outside this mirror: pass a key that starts with ${quote(textOf(this.#prefix))}`,
    );
  }

  /** Iterates over the records in no particular order. */
  [Symbol.iterator](): Iterator<KeyRecord> {
    return this.#current.records();
  }

  /** Stops the updates. Later reads throw `ClosedError`. */
  close(): void {
    this.#end(undefined);
  }

  /** Calls `close` at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** A mirror that has stopped throws, so that it cannot serve old data indefinitely. */
  get #current(): MirrorTable {
    this.#checkOpen();
    return this.#table;
  }

  #checkOpen(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  async #run(first: WatchStream): Promise<void> {
    const { core } = this.#scope;
    for (let stream: WatchStream | undefined = first; ; stream = undefined) {
      try {
        // The first change must wait until the caller of `open` has had a chance to listen.
        if (stream !== undefined) await nextTurn(core);
        else await sleep(core, core.ports.random.below(RELOAD_JITTER_MS), this.#stop.signal);
        this.#checkOpen();
        // The mirror keeps its records while the cluster is closed, because the demotion may be undone.
        if (stream === undefined && core.closure.current !== undefined && !core.isEnded) continue;
        await this.#follow(stream ?? (await this.#load()));
      } catch (error) {
        const canReload =
          error instanceof CursorExpiredError ||
          (error instanceof ClusterClosedError && !core.isEnded) ||
          (error instanceof FlotillaError && error.retry === 'backoff');
        if (canReload && this.#error === undefined) continue;
        this.#end(error as Error);
        return;
      }
    }
  }

  /**
   * Builds a new table, and installs it once it has every change up to the end of the scan. Before that, an event may be
   * older than what the scan saw, and could bring back a deleted key.
   */
  async #load(): Promise<WatchStream> {
    const { core, keys } = this.#scope;
    const stream = new WatchStream(core, { filter: this.#filter }, () => this.#wake?.());
    this.#stream?.giveUp('aborted', 'the mirror is reloading');
    this.#stream = stream;
    stream.start();
    while (stream.startCursor === undefined) await this.#changeOf(stream);
    const table = new MirrorTable(this.#limits);
    for await (const record of scan(this.#scope, { prefix: this.#prefix, signal: this.#stop.signal })) {
      if (this.#prepare !== undefined) await this.#prepare(record, this.#stop.signal);
      table.set(record.keyBytes, record);
    }
    // Polling begins only now, so any confirmation is later than the scan.
    for (let deadlineMs = core.deadlineMs(undefined); ;) {
      for (let event = takeVisible(stream, keys); event !== undefined; event = takeVisible(stream, keys)) {
        const record = recordOf(event);
        if (record !== undefined && this.#prepare !== undefined)
          await this.#prepare(record, this.#stop.signal);
        table.set(event.key, record);
        deadlineMs = core.deadlineMs(undefined);
      }
      if (stream.confirmedAtMs > Number.NEGATIVE_INFINITY) break;
      const timer = core.ports.timers.set(Math.max(0, deadlineMs - core.ports.clock.monoMs()), () =>
        stream.giveUp('unavailable', 'a shard did not respond while the mirror was loading: try again'),
      );
      await this.#changeOf(stream).finally(() => core.ports.timers.clear(timer));
    }
    this.#checkOpen();
    this.#confirmedAtMs = stream.confirmedAtMs;
    this.#install(table);
    return stream;
  }

  /** Replaces the table and reports the differences. */
  #install(table: MirrorTable): void {
    const old = this.#table;
    this.#table = table;
    for (const previous of old.records()) {
      if (table.get(previous.keyBytes) === undefined) this.#report(undefined, previous);
    }
    for (const record of table.records()) {
      const previous = old.get(record.keyBytes);
      if (previous?.version !== record.version) this.#report(record, previous);
    }
  }

  /** Applies events until the watch fails. */
  async #follow(stream: WatchStream): Promise<never> {
    const { keys } = this.#scope;
    for (;;) {
      for (let event = takeVisible(stream, keys); event !== undefined; event = takeVisible(stream, keys)) {
        const record = recordOf(event);
        if (record !== undefined && this.#prepare !== undefined)
          await this.#prepare(record, this.#stop.signal);
        this.#report(record, this.#table.set(event.key, record));
      }
      this.#checkOpen();
      this.#confirmedAtMs = stream.confirmedAtMs;
      await this.#changeOf(stream);
    }
  }

  #report(record: KeyRecord | undefined, previous: KeyRecord | undefined): void {
    const known = record ?? previous;
    if (known === undefined || this.#error !== undefined) return;
    this.emit('change', printable({ key: known.key, keyBytes: known.keyBytes, record, previous }));
  }

  async #changeOf(stream: WatchStream): Promise<void> {
    if (stream.failure !== undefined) throw errorOf(stream.failure);
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
  }

  #end(error: Error | undefined): void {
    if (this.#error !== undefined) return;
    this.#error = error ?? new ClosedError('the mirror was closed');
    this.#table = new MirrorTable(this.#limits);
    this.#unwatch();
    this.#stop.abort();
    this.#stream?.giveUp('closed', 'the mirror was closed');
    this.emit('close', error);
  }
}

function recordOf({ key, value, revision, createVersion }: StreamEvent): KeyRecord | undefined {
  return createVersion === 0 ? undefined : new KeyRecord(textOf(key), key, value, revision, createVersion);
}

limitArguments<Omit<Mirror, 'on' | 'off'>>(Mirror.prototype, {
  async: {},
  sync: { get: 1, close: 0 },
});
