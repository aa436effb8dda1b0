import { assert, compareBytes, must } from '@flotilla/base';
import { DigestSum, type SplitPoint } from '@flotilla/wire';
import { Mark, type MarkFields } from '../backup/mark.ts';
import { GroupKind, type KeySpace, Kind } from '../records/keys.ts';
import { Split } from '../split/split.ts';
import type { ShardTransactions } from '../transactions/shard-transactions.ts';
import type { ShardFeeds } from '../watch/shard-feeds.ts';

/**
 * State of one shard in one group. Unless noted otherwise, fields are replicated: identical on all replicas,
 * stored in the shard record and included in snapshots. This file defines the state transitions; `MoveSource`,
 * `MoveTarget` and `SplitApplier` decide which one an entry triggers.
 */
export const ShardState = { absent: 0, importing: 1, serving: 2, frozen: 3 } as const;
export type ShardState = (typeof ShardState)[keyof typeof ShardState];

/** A source's change index, which lists the items changed after revision `r0` under generation `index`. */
export interface OpenExport {
  readonly moveId: number;
  r0: number;
  readonly index: number;
  /** Total weight of the index entries, including their items. */
  bytes: number;
  /** Key prefix of the index. */
  readonly head: Uint8Array;
  /** `tallied` is the weight of the entries after this revision. Neither field is replicated. */
  talliedTo: number;
  tallied: number;
}

/** Import progress on the target. */
export interface Staging {
  readonly sourceGid: number;
  readonly sourceIncarnation: number;
  cursor: Uint8Array;
  isComplete: boolean;
  /** Every staged item either equals the source's or has a source revision above this one. */
  pos: number;
}

export class Shard {
  readonly number: number;
  state: ShardState = ShardState.absent;
  /** Highest move ID closed in this group. Never decreases and is never deleted. */
  fence = 0;
  /** Redirect hint for clients; 0 if unknown. */
  hintGid = 0;
  hintEpoch = 0;
  /** The move that activated the copy (Serving), is importing it (Importing) or froze it (Frozen). */
  moveId = 0;
  epoch = 0;
  /** Log index of the entry that created this copy. */
  generation = 0;
  revision = 0;
  /** Lower bound on the shard's log time, carried across moves. When Frozen, the shard's final time. */
  timeFloor = 0;
  readonly records: DigestSum = new DigestSum();
  /** Covers the session rows and the system items. */
  readonly rows: DigestSum = new DigestSum();
  recordCount = 0;
  /** Keys and values, without overhead. */
  recordBytes = 0;
  rowCount = 0;
  openExport: OpenExport | undefined = undefined;
  staging: Staging | undefined = undefined;
  /** The highest backup attempt that has reached this copy; 0 if none has. */
  backupAttempt = 0;
  /** Set while that attempt needs the shard. A marked shard cannot freeze. */
  mark: Mark | undefined = undefined;
  /** Set while a serving copy is being divided. It cannot move meanwhile. */
  split: Split | undefined = undefined;

  /** Lower bound on the next expiry time, used to skip expiry scans. Not replicated. */
  nextDue: number = Number.POSITIVE_INFINITY;
  /** Reads and commands of this replica since it was loaded, and the bytes that they touched; not replicated. */
  operations = 0;
  trafficBytes = 0;
  /** The intents and decisions among the system items of a serving copy. Undefined until the first one. */
  transactions: ShardTransactions | undefined = undefined;
  /** The feeds and events of a serving copy, if it has any. */
  feeds: ShardFeeds | undefined = undefined;
  /** The backup being restored into a serving copy, according to its system items. Clients wait meanwhile. */
  restoring: string | undefined = undefined;
  /** The splits that produced a serving copy, oldest first, according to its system items. */
  splitPoints: readonly SplitPoint[] = [];
  /** Whether the stored shard record is out of date. */
  dirty = false;
  recordHead: Uint8Array = new Uint8Array(0);
  rowHead: Uint8Array = new Uint8Array(0);
  expiryHead: Uint8Array = new Uint8Array(0);
  systemHead: Uint8Array = new Uint8Array(0);
  readonly key: Uint8Array;
  readonly #keys: KeySpace;

  constructor(number: number, keys: KeySpace) {
    this.number = number;
    this.#keys = keys;
    const head = keys.head(0xffff, 0, GroupKind.shard);
    this.key = new Uint8Array(head.length + 2);
    this.key.set(head, 0);
    this.key[head.length] = number >>> 8;
    this.key[head.length + 1] = number;
  }

  get depth(): number {
    return this.splitPoints.length;
  }

  /** Whether only intents can still delay the switch to the halves. Backups and restores work on whole shards. */
  get isAboutToSplit(): boolean {
    return this.split?.isCopied === true && this.mark === undefined && this.restoring === undefined;
  }

  /** The generations in use, apart from that of an open split. */
  get named(): readonly number[] {
    const liveGenerations = this.state === ShardState.absent ? [] : [this.generation];
    if (this.openExport !== undefined) liveGenerations.push(this.openExport.index);
    if (this.mark !== undefined) liveGenerations.push(this.mark.fields.index);
    return liveGenerations;
  }

  /** Starts serving an empty copy. This is the only activation that needs no source group. */
  activateEmpty(moveId: number, epoch: number, index: number): void {
    assert(this.state === ShardState.absent, () => `shard ${this.number} already has a copy here`);
    this.#assertMoveOpen(moveId);
    this.#beginCopy(moveId, epoch, index);
    this.state = ShardState.serving;
    this.#closeMove(moveId);
    this.#clearHint();
  }

  /** Starts indexing changes, replacing the export of any older move. */
  beginExport(moveId: number, index: number): void {
    assert(this.state === ShardState.serving, () => `shard ${this.number} is not served here`);
    this.#assertMoveOpen(moveId);
    this.setExport(moveId, this.revision, index, 0);
    this.dirty = true;
  }

  setExport(moveId: number, r0: number, index: number, bytes: number): void {
    const head = this.#keys.head(this.number, index, Kind.change);
    this.openExport = { moveId, r0, index, bytes, head, talliedTo: r0, tallied: bytes };
  }

  setMark(fields: MarkFields): void {
    this.mark = new Mark(this.#keys, this.number, fields);
  }

  /** Opens two empty halves, this shard and `upper`, under a new generation. */
  openSplit(upper: number, generation: number): Split {
    const split = new Split(new Shard(this.number, this.#keys), new Shard(upper, this.#keys));
    split.lower.useGeneration(generation);
    split.upper.useGeneration(generation);
    this.split = split;
    return split;
  }

  /** The commit point of a split: this shard serves the lower half from here on, and `upper` the other. */
  finishSplit(upper: Shard, id: number): void {
    const split = must(this.split, 'an open split');
    this.split = undefined;
    upper.#serveHalf(split.upper, this, id);
    this.#serveHalf(split.lower, this, id);
  }

  #serveHalf(half: Shard, parent: Shard, id: number): void {
    const { epoch, revision, timeFloor, backupAttempt, splitPoints } = parent;
    this.#beginCopy(id, epoch + 1, half.generation);
    this.revision = revision;
    this.timeFloor = timeFloor;
    this.backupAttempt = backupAttempt;
    this.splitPoints = splitPoints;
    this.records.add(half.records.hi, half.records.lo);
    this.rows.add(half.rows.hi, half.rows.lo);
    this.recordCount = half.recordCount;
    this.recordBytes = half.recordBytes;
    this.rowCount = half.rowCount;
    this.state = ShardState.serving;
    this.#closeMove(id);
  }

  /** The commit point of a move: the copy is immutable from here on. `time` is its final log time. */
  freeze(moveId: number, target: number, time: number): void {
    assert(this.state === ShardState.serving, () => `shard ${this.number} is not served here`);
    assert(this.openExport?.moveId === moveId, () => `move ${moveId} has no export of shard ${this.number}`);
    assert(time >= this.timeFloor, () => `log time of shard ${this.number} would decrease to ${time}`);
    this.#assertMoveOpen(moveId);
    this.state = ShardState.frozen;
    this.moveId = moveId;
    this.fence = moveId;
    this.timeFloor = time;
    this.hintGid = target;
    this.hintEpoch = this.epoch + 1;
    this.transactions = undefined;
    this.restoring = undefined;
    this.splitPoints = [];
    this.nextDue = Number.POSITIVE_INFINITY;
    this.dirty = true;
  }

  /** Starts importing the shard. Drops any existing copy but keeps the redirect hint. */
  beginImport(moveId: number, epoch: number, index: number, staging: Staging): void {
    assert(this.state !== ShardState.serving, () => `shard ${this.number} is served here`);
    this.#assertMoveOpen(moveId);
    this.#beginCopy(moveId, epoch, index);
    this.state = ShardState.importing;
    this.staging = staging;
  }

  /** Records that the items before `cursor` are staged. */
  moveCursor(cursor: Uint8Array, isComplete: boolean): void {
    const { staging } = this;
    assert(staging?.isComplete === false, () => `shard ${this.number} is not expecting a page`);
    assert(compareBytes(cursor, staging.cursor) > 0, () => `cursor of shard ${this.number} must advance`);
    staging.cursor = cursor;
    staging.isComplete = isComplete;
    this.dirty = true;
  }

  /** Records that the changes up to `pos` are staged. */
  movePos(pos: number): void {
    const { staging } = this;
    assert(staging !== undefined, () => `shard ${this.number} has nothing staged`);
    assert(pos > staging.pos, () => `shard ${this.number}: position ${pos} is not after ${staging.pos}`);
    staging.pos = pos;
    this.dirty = true;
  }

  /** Starts serving the staged copy in place. */
  activate(revision: number, time: number): void {
    assert(this.state === ShardState.importing, () => `shard ${this.number} has nothing staged`);
    assert(this.staging?.isComplete === true, () => `the copy of shard ${this.number} is incomplete`);
    assert(this.staging.pos === revision, () => `the copy of shard ${this.number} is not at ${revision}`);
    this.#assertMoveOpen(this.moveId);
    this.staging = undefined;
    this.state = ShardState.serving;
    this.revision = revision;
    this.timeFloor = time;
    this.#closeMove(this.moveId);
    this.#clearHint();
  }

  /** Drops the copy, keeping the fence and the redirect hint. */
  becomeAbsent(): void {
    assert(this.state !== ShardState.serving, () => `shard ${this.number} is served here`);
    this.#beginCopy(0, 0, 0);
    this.state = ShardState.absent;
  }

  /**
   * Closes all moves up to `moveId` and drops their staged copy or export. A frozen copy keeps its export.
   */
  raiseFence(moveId: number): void {
    assert(moveId >= this.fence, () => `fence of shard ${this.number} would decrease to ${moveId}`);
    if (this.state === ShardState.importing && this.moveId <= moveId) this.becomeAbsent();
    this.#closeMove(moveId);
  }

  #assertMoveOpen(moveId: number): void {
    assert(moveId > this.fence, () => `move ${moveId} is closed in shard ${this.number}`);
  }

  #closeMove(moveId: number): void {
    this.fence = moveId;
    const open = this.openExport;
    if (this.state === ShardState.serving && open !== undefined && open.moveId <= moveId) {
      this.openExport = undefined;
    }
    this.dirty = true;
  }

  #clearHint(): void {
    this.hintGid = 0;
    this.hintEpoch = 0;
  }

  #beginCopy(moveId: number, epoch: number, generation: number): void {
    this.moveId = moveId;
    this.epoch = epoch;
    this.useGeneration(generation);
    this.revision = 0;
    this.timeFloor = 0;
    this.records.reset();
    this.rows.reset();
    this.recordCount = 0;
    this.recordBytes = 0;
    this.rowCount = 0;
    this.backupAttempt = 0;
    this.openExport = undefined;
    this.staging = undefined;
    this.nextDue = Number.POSITIVE_INFINITY;
    this.dirty = true;
  }

  /** Selects the generation for subsequent reads and writes. */
  useGeneration(generation: number): void {
    this.generation = generation;
    this.recordHead = this.#keys.head(this.number, generation, Kind.record);
    this.rowHead = this.#keys.head(this.number, generation, Kind.row);
    this.expiryHead = this.#keys.head(this.number, generation, Kind.expiry);
    this.systemHead = this.#keys.head(this.number, generation, Kind.system);
  }

  /** Asserts the invariants. Runs after every move step and whenever the shard record is read or written. */
  check(): void {
    const { state, openExport: open, staging } = this;
    assert(
      (staging !== undefined) === (state === ShardState.importing),
      () => `shard ${this.number} in state ${state}: staging must exist exactly while importing`,
    );
    assert(
      this.mark === undefined || state === ShardState.serving,
      () => `shard ${this.number} is marked in state ${state}`,
    );
    assert(
      this.split === undefined || (state === ShardState.serving && open === undefined),
      () => `shard ${this.number} splits during a move`,
    );
    if (state === ShardState.importing) {
      assert(this.moveId > this.fence, () => `shard ${this.number} stages for closed move ${this.moveId}`);
    } else if (state !== ShardState.absent) {
      assert(this.moveId <= this.fence, () => `shard ${this.number}: move ${this.moveId} is still open`);
    }
    if (state === ShardState.frozen) {
      assert(open?.moveId === this.moveId, () => `frozen shard ${this.number} lost its export`);
    } else if (open !== undefined) {
      assert(state === ShardState.serving, () => `shard ${this.number} exports in state ${state}`);
      assert(open.moveId > this.fence, () => `shard ${this.number} exports for closed move ${open.moveId}`);
    }
    if (open === undefined) return;
    assert(open.r0 <= this.revision, () => `export of shard ${this.number} starts after its revision`);
    assert(open.bytes >= 0, () => `change index of shard ${this.number} has negative size ${open.bytes}`);
  }
}
