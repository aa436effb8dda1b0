import { type GroupName, groupNameText } from '@flotilla/base';
import type { LogSink, ReplicaRecord } from '@flotilla/ports';
import type { MemoryLogStore, MemoryStateStore } from '@flotilla/storage';
import { replicaOf } from './state-keys.ts';

const NOTHING = new Uint8Array(0);

/**
 * Which replicas of one store its disk may have cost. They may stop for good, which nobody else may, not even those
 * that take their places; they must not do anything wrong.
 */
export class DiskLosses {
  /** Highest raft id of each group that was lost: on one store they only rise. */
  readonly #raftIds = new Map<string, number>();
  /** Of the groups, up to which raft id they have stopped already. */
  readonly #ended = new Map<string, number>();

  hasLost(group: GroupName, raftId: number): boolean {
    return raftId <= (this.#raftIds.get(groupNameText(group)) ?? 0);
  }

  /** Everything that the log knows of. */
  loseAll(log: MemoryLogStore): void {
    for (const record of log.replicas()) this.#lose(record);
  }

  #lose({ group, raftId }: ReplicaRecord): void {
    this.#raftIds.set(groupNameText(group), raftId);
  }

  /**
   * Chooses among entries and values of replicas that have not stopped yet. A store that is down reads its whole
   * logs as it opens them; one that runs meets the damage when it reads that entry.
   */
  flipBit(log: MemoryLogStore, state: MemoryStateStore, choice: number, isRunning: boolean): boolean {
    const damaged = new Set(log.damaged().map(groupNameText));
    const left = log.replicas().filter(({ group, raftId, removed }) => {
      const name = groupNameText(group);
      return !removed && !damaged.has(name) && raftId > (this.#ended.get(name) ?? 0);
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
    if (key !== undefined) state.corrupt(key);
    return key !== undefined;
  }

  /** What a store tells, in which the end of such a replica is no error. */
  tolerant(sink: LogSink, log: MemoryLogStore): LogSink {
    return {
      log: (level, event, fields) => {
        const isLoss =
          event === 'replica-quarantined' || (event === 'integrity-finding' && fields.kind === 'corrupt');
        const isExpected = isLoss && this.#ends(log, String(fields.group));
        sink.log(isExpected ? 'warn' : level, event, fields);
      },
    };
  }

  /** The replica of that group has stopped or is known to be corrupt; true if its disk may have cost it. */
  #ends(log: MemoryLogStore, name: string): boolean {
    const record = log.replicas().find(({ group }) => groupNameText(group) === name);
    if (record === undefined || !this.hasLost(record.group, record.raftId)) return false;
    this.#ended.set(name, record.raftId);
    return true;
  }
}
