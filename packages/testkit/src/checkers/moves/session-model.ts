import { Reader } from '@flotilla/base';
import {
  type Command,
  commandFault,
  depthOfField,
  type EntryHead,
  type Eviction,
  emptyCommand,
  features,
  hasSession,
  isRefused,
  limits,
  Op,
  partsOf,
  readBatchHead,
  readCommand,
  readTransactionCommand,
  sessionLimits,
  sessionOpenedAt,
  sessionUser,
  shardOfField,
} from '@flotilla/wire';
import { ColdModel } from './cold-model.ts';

/** The shard state that, with the session, determines whether a command executes. */
export interface ShardView {
  /** Undefined if the shard is not serving, in which case no command executes. */
  readonly epoch: number | undefined;
  readonly depth: number;
  readonly timeFloor: number;
  readonly revision: number;
}

interface Row {
  floor: number;
  revision: number;
  /** Sequence numbers at or above the floor that have a result. */
  readonly kept: Set<number>;
}

/**
 * Reference model of session rows, which move with their shard. Predicts how many commands of each entry
 * execute. A group that lost rows during a move executes more.
 */
export class SessionModel {
  /** By shard and session. */
  readonly #rows = new Map<string, Row>();
  /** By shard and user, when the newest evicted session was opened. */
  readonly #cutoffs = new Map<string, number>();
  readonly #command = emptyCommand();
  /** Shards that transactions, watches or lock queues have used. Intents delay their commands, and events and waiters take revisions. */
  readonly #unpredicted = new Set<number>();

  /** Shards that have received a step of a restore, which may raise their time floor. */
  readonly restored: Set<number> = new Set();
  readonly cold: ColdModel = new ColdModel();
  /** Called for each write of one key that names its shard's depth and epoch. */
  onRouted: (shard: number, key: Uint8Array) => void = () => {};

  /** Splits a shard of the model. Both halves inherit the rows. */
  split(lower: number, upper: number): void {
    if (!this.predicts(lower)) this.#unpredicted.add(upper);
    for (const [key, row] of [...this.#rows]) {
      const [shard, session] = key.split(' ');
      if (Number(shard) === lower) this.#rows.set(`${upper} ${session}`, { ...row, kept: new Set(row.kept) });
    }
    for (const [key, openedAt] of [...this.#cutoffs]) {
      const [shard, user] = key.split(' ');
      if (Number(shard) === lower) this.#cutoffs.set(`${upper} ${user}`, openedAt);
    }
  }

  /** Evicts rows of a serving shard. Returns whether it removed any. */
  evict({ shard, revision, sessions }: Eviction): boolean {
    const before = this.#rows.size;
    for (const session of sessions) {
      const key = `${shard} ${session.toHex()}`;
      const row = this.#rows.get(key);
      if (row === undefined || row.revision > revision) continue;
      this.#rows.delete(key);
      if (!this.#isCutOff(shard, session))
        this.#cutoffs.set(`${shard} ${sessionUser(session)}`, sessionOpenedAt(session));
    }
    return this.#rows.size < before;
  }

  #isCutOff(shard: number, session: Uint8Array): boolean {
    return sessionOpenedAt(session) <= (this.#cutoffs.get(`${shard} ${sessionUser(session)}`) ?? -1);
  }

  predicts(shard: number): boolean {
    return !this.#unpredicted.has(shard);
  }

  /**
   * Returns the expected number of executed commands for each shard in the batch. It is undefined for a serving shard that
   * has received a command without a session, or an `acquire`: the histories of transactions, watches and locks check those.
   */
  apply(
    entry: Uint8Array,
    head: EntryHead,
    stamp: number,
    view: (shard: number) => ShardView,
  ): ReadonlyMap<number, number | undefined> {
    const from = new Reader(entry, head.bodyAt);
    const { session, floor } = readBatchHead(from);
    const name = session.toHex();
    const openedAt = sessionOpenedAt(session);
    const executed = new Map<number, number | undefined>();
    this.cold.beginEntry();
    for (let at = 0; at < head.count; at++) {
      const command = this.#command;
      readCommand(from, command);
      const { seqOffset, epoch } = command;
      const shard = shardOfField(command.shard);
      const count = executed.get(shard) ?? 0;
      executed.set(shard, count);
      if (command.op === Op.reserve) continue;
      if (command.op === Op.restore) this.restored.add(shard);
      if ((!hasSession(command.op) && command.op !== Op.closeSession) || command.op === Op.acquire) {
        for (const each of [shard, ...partShards(command)]) {
          this.#unpredicted.add(each);
          executed.set(each, 0);
        }
        continue;
      }
      const { epoch: served, depth, timeFloor, revision } = view(shard);
      if (depthOfField(command.shard) !== depth) continue;
      if (served !== epoch || commandFault(command, head.format) !== undefined || isRefused(entry, head, at))
        continue;
      if (command.op === Op.closeSession) {
        if (this.#closes(`${shard} ${command.value.toHex()}`, revision + count + 1))
          executed.set(shard, count + 1);
        continue;
      }
      if (command.op !== Op.deleteRange) this.onRouted(shard, command.key);
      if (!this.#rows.has(`${shard} ${name}`) && this.#isCutOff(shard, session)) continue;
      const now = Math.max(stamp, timeFloor);
      if (seqOffset >= sessionLimits.window || openedAt > now + sessionLimits.skewMax) continue;
      if (now >= openedAt + sessionLimits.life) continue;
      const waits = this.cold.blocks(shard, command);
      // A wait that is recorded takes the sequence number and a revision, as an execution does.
      if (waits && head.format < features.recordedColdWaits) continue;
      if (!this.#executes(`${shard} ${name}`, floor, floor + seqOffset, revision + count + 1)) continue;
      executed.set(shard, count + 1);
      if (!waits) this.cold.executed(shard, command);
    }
    for (const shard of executed.keys())
      if (!this.predicts(shard)) executed.set(shard, view(shard).epoch === undefined ? 0 : undefined);
    return executed;
  }

  #closes(key: string, revision: number): boolean {
    if (!Number.isFinite(this.#rows.get(key)?.floor)) return false;
    this.#rows.set(key, { floor: Number.POSITIVE_INFINITY, revision, kept: new Set() });
    return true;
  }

  #executes(key: string, floor: number, seq: number, revision: number): boolean {
    const row = this.#rows.getOrInsertComputed(key, () => ({ floor: 0, revision, kept: new Set() }));
    if (row.kept.has(seq) || seq < row.floor) return false;
    row.kept.add(seq);
    row.revision = revision;
    if (floor > row.floor) {
      row.floor = floor;
      for (const kept of row.kept) if (kept < floor) row.kept.delete(kept);
    }
    return true;
  }
}

function partShards(command: Command): number[] {
  const body = command.op === Op.commit ? readTransactionCommand(command, limits.shardCountMax) : '';
  return typeof body === 'string' ? [] : partsOf(body).map(({ shard }) => shard);
}
