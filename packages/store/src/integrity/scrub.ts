import { CorruptionError, DecodeError, keyAfter } from '@flotilla/base';
import { controllerCheck } from '@flotilla/controller';
import { machinePrefix, metaKey, type Replica } from '@flotilla/host';
import { groupMetadataRange, ShardCheck, ShardMismatchError } from '@flotilla/kv';
import {
  isViewUnavailable,
  type StateCheck,
  type StateSnapshot,
  type StateView,
  scanPage,
  UnreadableStateError,
  ViewUnavailableError,
} from '@flotilla/ports';
import { type CheckDone, type IntegrityContext, type Problem, schedule, unchecked } from './context.ts';

/** Fixed costs, in bytes, so that a slice of small items or empty shards is short as well. */
const ITEM_COST = 256;
const SNAPSHOT_COST = 16_384;
const SNAPSHOT_RETRY_MS = 100;
const SNAPSHOT_WAIT_MS_MAX = 30_000;
const REREAD_AFTER_MS = 5_000;
const REREADS_MAX = 3;

export interface ScrubHooks {
  /** A caller is waiting for a result. */
  readonly isUrgent: () => boolean;
  readonly onRead: (bytes: number) => void;
  readonly done: CheckDone;
}

/** Yields after each slice, and while it waits. */
type Steps<T> = Generator<'slice' | 'wait', T, void>;

/**
 * Reads the state of one replica in slices, as background work. It reads snapshots, which bypass the caches and the memtables and
 * verify every checksum. Each shard gets a new one, because an open snapshot keeps replaced tables on disk.
 */
export class Scrub {
  readonly #context: IntegrityContext;
  readonly #replica: Replica;
  readonly #generation: number;
  readonly #hooks: ScrubHooks;
  readonly #steps: Steps<void>;
  #sliceCost = 0;

  constructor(context: IntegrityContext, replica: Replica, hooks: ScrubHooks) {
    this.#context = context;
    this.#replica = replica;
    this.#generation = replica.generation;
    this.#hooks = hooks;
    this.#steps = this.#checkReplica();
    this.#schedule();
  }

  /** Closes the open snapshot, if any. */
  close(): void {
    this.#steps.return();
  }

  #schedule(): void {
    this.#context.host.background.schedule(this.#hooks.isUrgent() ? 'verify' : 'scrub', () => {
      this.#sliceCost = 0;
      this.#step();
      return this.#sliceCost;
    });
  }

  #step(): void {
    // The state of a removed replica or of a former generation may be partly deleted already.
    if (this.#replica.broken !== undefined || this.#replica.generation !== this.#generation) {
      this.close();
      this.#hooks.done(unchecked('the replica stopped or installed a snapshot during the scrub'));
      return;
    }
    let step: IteratorResult<'slice' | 'wait', void>;
    try {
      step = this.#steps.next();
    } catch (cause) {
      this.#hooks.done(problemOf(cause, this.#replica));
      return;
    }
    if (step.done) this.#hooks.done(undefined);
    else if (step.value === 'slice') this.#schedule();
    else schedule(this.#context, SNAPSHOT_RETRY_MS, () => this.#schedule());
  }

  *#checkReplica(): Steps<void> {
    const { group } = this.#replica;
    const prefix = machinePrefix(group, this.#generation);
    yield* this.#check((view): StateCheck => {
      if (!isStored(view, metaKey(group, this.#generation))) {
        throw new CorruptionError('the replica metadata is missing');
      }
      return group.gid === 0 ? controllerCheck(view, prefix) : checksumsOnly(groupMetadataRange(prefix));
    });
    if (group.gid !== 0) yield* this.#checkShards(prefix);
  }

  *#checkShards(prefix: Uint8Array): Steps<void> {
    for (let from = 0; ;) {
      const check = yield* this.#check((view) =>
        ShardCheck.next(view, prefix, this.#context.ports.hasher, from),
      );
      if (check === undefined) return;
      from = check.shard + 1;
    }
  }

  /**
   * Runs a check, and repeats it after a failed read. A block counts as corrupt only if it fails in the same way
   * after a pause.
   */
  *#check<C extends StateCheck>(create: (view: StateView) => C | undefined): Steps<C | undefined> {
    let failure = '';
    for (let rereads = 0; ; rereads++) {
      try {
        return yield* this.#checkOnce(create);
      } catch (cause) {
        if (!(cause instanceof UnreadableStateError) || cause.message === failure) throw cause;
        failure = cause.message;
      }
      if (rereads === REREADS_MAX) throw new ViewUnavailableError(`reads fail intermittently: ${failure}`);
      for (let waitedMs = 0; waitedMs < REREAD_AFTER_MS; waitedMs += SNAPSHOT_RETRY_MS) yield 'wait';
    }
  }

  *#checkOnce<C extends StateCheck>(create: (view: StateView) => C | undefined): Steps<C | undefined> {
    this.#sliceCost += SNAPSHOT_COST;
    if (this.#isSliceFull) yield 'slice';
    const view = yield* this.#openSnapshot();
    try {
      const check = create(view);
      if (check === undefined) return undefined;
      for (const [from, to] of check.ranges) {
        let next = this.#scanSlice(view, check, from, to);
        while (next !== undefined) {
          yield 'slice';
          next = this.#scanSlice(view, check, next, to);
        }
      }
      check.finish();
      return check;
    } finally {
      view.close();
    }
  }

  /** The state store allows two snapshots. The scrub takes one, and in the background only while none is being sent. */
  *#openSnapshot(): Steps<StateSnapshot> {
    const { host, ports } = this.#context;
    for (let waitedMs = 0; waitedMs < SNAPSHOT_WAIT_MS_MAX;) {
      const isUrgent = this.#hooks.isUrgent();
      const view =
        isUrgent || !host.isSendingSnapshot ? ports.stateStore.snapshot({ failsFast: true }) : undefined;
      if (view !== undefined) return view;
      if (isUrgent) waitedMs += SNAPSHOT_RETRY_MS;
      yield 'wait';
    }
    throw new ViewUnavailableError('the store is busy sending snapshots');
  }

  /** Returns the key at which to continue, or undefined at the end of the range. */
  #scanSlice(
    view: StateView,
    check: StateCheck,
    from: Uint8Array,
    to: Uint8Array | undefined,
  ): Uint8Array | undefined {
    return scanPage(view, from, to, (key, value) => {
      if (this.#isSliceFull) return false;
      check.visit(key, value);
      this.#hooks.onRead(key.length + value.length);
      this.#sliceCost += ITEM_COST + key.length + value.length;
      return true;
    });
  }

  get #isSliceFull(): boolean {
    return this.#sliceCost >= this.#context.tuning.sliceBytes;
  }
}

/** Whether a key exists. Unlike `get`, a scan also verifies the older entries that the newest one hides. */
function isStored(view: StateView, key: Uint8Array): boolean {
  let isFound = false;
  view.scan(key, keyAfter(key), () => {
    isFound = true;
    return true;
  });
  return isFound;
}

function checksumsOnly(range: StateCheck['ranges'][number]): StateCheck {
  return { ranges: [range], visit() {}, finish() {} };
}

function problemOf(cause: unknown, { isAlone }: Replica): Problem {
  if (cause instanceof CorruptionError || cause instanceof DecodeError)
    return {
      kind: 'corrupt',
      detail: cause.message,
      stopsAtOnce: isAlone || cause instanceof ShardMismatchError,
    };
  if (isViewUnavailable(cause)) return unchecked(cause.message);
  throw cause;
}
