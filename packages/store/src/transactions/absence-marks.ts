import { binaryText, type Writer } from '@flotilla/base';
import { ShardState } from '@flotilla/kv';
import type { Random } from '@flotilla/ports';
import {
  beginPage,
  type Commit,
  endPage,
  type Prepare,
  partsOf,
  type Read,
  Status,
  shardOfField,
  writeStatus,
} from '@flotilla/wire';
import { failMarkCheck, markOf } from '@flotilla/wire/internal/absence-marks';
import { stampPage } from '@flotilla/wire/internal/scan-stamps';
import type { DataReplica } from '../node/data-replicas.ts';

/** Room for the marks of the largest transaction. */
const MARKS_BYTES = 4_194_304;
const MARK_OVERHEAD_BYTES = 256;

interface Mark {
  readonly number: number;
  /** From `tenureOf`. */
  readonly tenure: string;
  /** The transaction that has tried to write the key. Only its own later attempts may still use the mark. */
  writer: string | undefined;
}

/** Names a time during which all writes of a shard pass through this replica. Undefined if it does not lead the shard. */
function tenureOf({ isLeader, group, raft, machine }: DataReplica, shard: number): string | undefined {
  const status = isLeader ? machine.shard(shard) : undefined;
  if (status?.state !== ShardState.serving) return undefined;
  return [group.gid, raft.term, shard, status.epoch].join('/');
}

/**
 * The marks of absent keys that the leaders of a store have issued. Commands enter the log in the order in which they are
 * admitted, so a check that finds its mark here precedes every write of the key that was admitted since.
 * Marks are not replicated. Losing one only fails its checks.
 */
export class AbsenceMarks {
  readonly #random: Random;
  /** By key, in the order of their last requests. */
  readonly #marks = new Map<string, Mark>();
  #bytes = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Answers the request for a mark. The callers of one key share it. */
  issue(replica: DataReplica, { key, shard }: Read, out: Writer): void {
    const tenure = tenureOf(replica, shardOfField(shard));
    if (tenure === undefined) {
      writeStatus(out, Status.notMerged);
      return;
    }
    const name = binaryText(key);
    let mark = this.#marks.get(name);
    if (mark?.tenure !== tenure || mark.writer !== undefined) {
      const number = 1 + this.#random.below(2 ** 20) * 2 ** 32 + this.#random.u32();
      mark = { number, tenure, writer: undefined };
    }
    this.#drop(name);
    this.#marks.set(name, mark);
    this.#bytes += MARK_OVERHEAD_BYTES + name.length;
    if (this.#bytes > MARKS_BYTES) this.#dropOldest();
    endPage(out, beginPage(out, true), 0, false);
    stampPage(out, { index: mark.number, expiresAt: 0 });
  }

  /** Must be called for each plain command that is admitted. */
  onWrite(key: Uint8Array): void {
    if (this.#marks.size > 0) this.#drop(binaryText(key));
  }

  /** Must be called for each prepare and commit that is admitted. It makes the command fail if one of its marks is not valid. */
  onTransaction(replica: DataReplica, command: Prepare | Commit): void {
    const parts = partsOf(command);
    const writer = (): string => `${command.priority}/${binaryText(command.attempt.session)}`;
    for (const { shard, checks } of parts) {
      for (const check of checks) {
        if (markOf(check) === 0) continue;
        const mark = this.#marks.get(binaryText(check.key));
        const isValid =
          mark?.number === markOf(check) &&
          mark.tenure === tenureOf(replica, shard) &&
          (mark.writer === undefined || mark.writer === writer());
        if (isValid) continue;
        // The command now writes nothing, so it must not end the marks of others.
        failMarkCheck(check);
        return;
      }
    }
    if (this.#marks.size === 0) return;
    for (const { writes } of parts) {
      for (const { key } of writes) {
        const name = binaryText(key);
        const mark = this.#marks.get(name);
        if (mark === undefined) continue;
        mark.writer ??= writer();
        if (mark.writer !== writer()) this.#drop(name);
      }
    }
  }

  /** Frees more than necessary, because finding the first key of a map takes longer after each deletion. */
  #dropOldest(): void {
    for (const name of this.#marks.keys()) {
      if (this.#bytes <= MARKS_BYTES - MARKS_BYTES / 16) return;
      this.#drop(name);
    }
  }

  #drop(name: string): void {
    if (this.#marks.delete(name)) this.#bytes -= MARK_OVERHEAD_BYTES + name.length;
  }
}
