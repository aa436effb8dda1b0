import { type GroupName, groupNameText, sameGroup } from '@flotilla/base';
import type { LogSink, ReplicaRecord } from '@flotilla/ports';
import type { MemoryLogStore } from '@flotilla/storage';
import type { StateDisk } from './state-disks/state-disk.ts';
import { replicaOf } from './state-keys.ts';

const NOTHING = new Uint8Array(0);

/**
 * Tracks the replicas of one store that may have lost data to a disk fault. Only these replicas, and not
 * their replacements, may stop permanently. They must still preserve safety.
 */
export class DiskLosses {
  /** The running process may take intact blocks for lost. Its replicas may then stop, but must lose nothing. */
  hasUnreadableBlocks = false;
  /** The highest affected Raft ID of each group. IDs only increase on a store. */
  readonly #raftIds = new Map<string, number>();
  /** The highest Raft ID of each group that has already stopped. */
  readonly #ended = new Map<string, number>();
  #hasCorruptState = false;

  hasLost(group: GroupName, raftId: number): boolean {
    return raftId <= (this.#raftIds.get(groupNameText(group)) ?? 0);
  }

  /** Marks every replica in the log store as affected. */
  loseAll(log: MemoryLogStore): void {
    for (const record of log.replicas()) this.#lose(record);
  }

  #lose({ group, raftId }: ReplicaRecord): void {
    this.#raftIds.set(groupNameText(group), raftId);
  }

  /**
   * Corrupts an entry or a value of a replica that has not stopped. A store that is down detects log
   * corruption when it opens the log; a running store detects it when it reads the entry.
   */
  flipBit(
    log: MemoryLogStore,
    state: Pick<StateDisk, 'raw' | 'corrupt'>,
    choice: number,
    isRunning: boolean,
  ): boolean {
    const corrupt = new Set(log.damaged().map(groupNameText));
    const left = log.replicas().filter(({ group, raftId, removed }) => {
      const name = groupNameText(group);
      return !removed && !corrupt.has(name) && raftId > (this.#ended.get(name) ?? 0);
    });
    const record = left[choice % Math.max(1, left.length)];
    if (record === undefined) return false;
    this.#lose(record);
    const { group } = record;
    const { first, last } = log.span(group);
    if (choice % 2 === 0 && last >= first) {
      log.corrupt(group, isRunning ? first + (choice % (last - first + 1)) : undefined);
      return true;
    }
    const name = groupNameText(group);
    const keys: Uint8Array[] = [];
    state.raw.scan(NOTHING, undefined, (key) => {
      const replica = replicaOf(key);
      if (replica !== undefined && groupNameText(replica.group) === name) keys.push(key.slice());
      return true;
    });
    const key = keys[choice % Math.max(1, keys.length)];
    if (key === undefined) return false;
    this.#hasCorruptState = true;
    state.corrupt(key, (others) => this.#loseOwners(left, others));
    return true;
  }

  /** Marks the replicas that hold the keys as affected. Returns false instead if a key belongs to none of them. */
  #loseOwners(records: readonly ReplicaRecord[], keys: readonly Uint8Array[]): boolean {
    const owners = keys.flatMap((key) => {
      const replica = replicaOf(key);
      return records.find(({ group }) => replica !== undefined && sameGroup(group, replica.group)) ?? [];
    });
    if (owners.length < keys.length) return false;
    for (const record of owners) this.#lose(record);
    return true;
  }

  /** Wraps a log sink so that expected failures of affected replicas are warnings instead of errors. */
  tolerant(sink: LogSink, log: MemoryLogStore): LogSink {
    return {
      log: (level, event, fields) => {
        const isLoss =
          event === 'replica-quarantined' ||
          event === 'replica-suspended' ||
          (event === 'integrity-finding' && fields.kind === 'corrupt');
        const isExpected = isLoss
          ? this.#ends(log, String(fields.group))
          : event === 'state-table-corrupt' && this.#hasCorruptState;
        const isTemporary = this.hasUnreadableBlocks && (isLoss || event === 'state-table-corrupt');
        sink.log(isExpected || isTemporary ? 'warn' : level, event, fields);
      },
    };
  }

  /** Records that the group's replica stopped or is corrupt. Returns true if a disk fault explains it. */
  #ends(log: MemoryLogStore, name: string): boolean {
    const record = log.replicas().find(({ group }) => groupNameText(group) === name);
    if (record === undefined || !this.hasLost(record.group, record.raftId)) return false;
    this.#ended.set(name, record.raftId);
    return true;
  }
}
