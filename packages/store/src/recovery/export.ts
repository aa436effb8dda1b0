import { equalBytes, groupNameText, plural, sameGroup } from '@flotilla/base';
import { machinePrefix, quarantineReason, replayReplica } from '@flotilla/host';
import {
  DataGroup,
  recoveryEntry,
  ShardState,
  type ShardStatus,
  type StoredRecord,
  storedRecords,
} from '@flotilla/kv';
import type { StateView } from '@flotilla/ports';
import { encodeTransactionCommand, initialShardCount, Op, shardOf } from '@flotilla/wire';
import { copyOf, newestCopies, partsAt } from './copies.ts';
import { corruptionOf, type OfflineStore, offlineMachine, savedConfig } from './offline-store.ts';

/** Above the index of every log entry. */
const AFTER_LOG = Number.MAX_SAFE_INTEGER;

export interface ExportObserver {
  /** A limit of what this store knows. */
  note(message: string): void;
  /** Records are missing or doubtful because of corruption. */
  damage(message: string): void;
}

interface ReplayedGroup {
  readonly name: string;
  readonly machine: DataGroup;
  readonly prefix: Uint8Array;
}

/**
 * Yields the records of a stopped store, shard by shard, as of the end of its logs. The replay stays in the open state
 * transaction, which the caller must discard. The caller must also fetch the value of each record that has `cold`.
 */
export function* exportRecords(store: OfflineStore, observer: ExportObserver): Generator<StoredRecord> {
  const groups = replayGroups(store, observer);
  resolveIntents(groups, observer);
  const config = savedConfig(store);
  const held = groups.flatMap((group) => [...group.machine.shards()].map((status) => ({ group, status })));
  // Groups split at different times, so a copy may be the newest for only some of its keys.
  const depth = held.reduce((most, { status }) => Math.max(most, status.depth ?? 0), config.depth ?? 0);
  const initialCount = initialShardCount(config);
  const parts = newestCopies(
    held.flatMap((source) => {
      const whole = copyOf(source.status);
      // Only a serving copy has its depth loaded.
      const own = whole.state === ShardState.serving ? whole : { ...whole, depth: config.depth ?? 0 };
      return partsAt(own, initialCount, depth).map((copy) => ({ source, copy }));
    }),
  );
  const shardCount = initialCount * 2 ** depth;
  if (parts.size < shardCount) observer.note(`the store holds ${parts.size} of ${shardCount} shards`);
  const sources = new Map([...parts.values()].map(({ source, copy }) => [source, copy]));
  for (const [source, copy] of [...sources].sort(
    ([left], [right]) => left.status.shard - right.status.shard,
  )) {
    const { group, status } = source;
    const { shard } = status;
    if (!copy.isComplete) observer.note(`shard ${shard} is the unfinished copy of a move and lacks keys`);
    if (group.machine.restoring(shard) !== undefined)
      observer.note(`shard ${shard} is part of an unfinished restore and may lack keys`);
    const isNewest = ({ key }: StoredRecord): boolean =>
      copy.splitsBehind === undefined || parts.get(shardOf(key, shardCount, store.hasher))?.source === source;
    for (const record of readableRecords(store.stateStore, group.prefix, status, observer)) {
      if (isNewest(record)) yield record;
    }
  }
}

/** A scan cannot pass a corrupt record, so the records after it are read from the end. */
function* readableRecords(
  state: StateView,
  prefix: Uint8Array,
  status: ShardStatus,
  observer: ExportObserver,
): Generator<StoredRecord> {
  let count = 0;
  let corruption: string | undefined;
  for (const reverse of [false, true]) {
    try {
      for (const record of storedRecords(state, prefix, status, reverse)) {
        count++;
        yield record;
      }
      break;
    } catch (error) {
      corruption ??= corruptionOf(error);
    }
  }
  if (corruption === undefined && count === status.recordCount) return;
  const why = corruption === undefined ? '' : `: ${corruption}`;
  observer.damage(`shard ${status.shard}: read ${count} of ${status.recordCount} records${why}`);
}

function replayGroups(store: OfflineStore, observer: ExportObserver): ReplayedGroup[] {
  const config = savedConfig(store);
  const records = store.logStore.replicas();
  const groups: ReplayedGroup[] = [];
  for (const group of store.logStore.damaged()) {
    if (group.gid === 0 || records.some((record) => sameGroup(record.group, group))) continue;
    observer.damage(`group ${groupNameText(group)} is skipped: its record in the log is corrupt`);
  }
  for (const record of records) {
    const machine = offlineMachine(store, record, config);
    if (record.removed || !(machine instanceof DataGroup)) continue;
    const name = `group ${record.group.gid}`;
    groups.push({ name, machine, prefix: machinePrefix(record.group, record.generation) });
    try {
      const { appliedIndex, commit } = replayReplica(store, record, machine);
      const unconfirmed = plural(appliedIndex - commit, 'log entry', 'log entries');
      if (appliedIndex > commit) observer.note(`${name}: included ${unconfirmed} of unknown outcome`);
      const reason = quarantineReason(store.stateStore, record);
      if (reason !== undefined) observer.damage(`${name} is quarantined: ${reason}`);
    } catch (error) {
      observer.damage(`${name} lacks its latest writes: ${corruptionOf(error)}`);
    }
  }
  return groups;
}

/** Installs the prepared writes of the transactions that this store knows to have committed. */
function resolveIntents(groups: readonly ReplayedGroup[], observer: ExportObserver): void {
  const decisions = groups.flatMap(({ machine }) => machine.transactions.open().decisions);
  for (const { name, machine } of groups) {
    const { intents } = machine.transactions.open();
    const committed = intents.filter(({ attempt: { session, seq } }) =>
      decisions.some(({ attempt }) => attempt.seq === seq && equalBytes(attempt.session, session)),
    );
    for (const { shard, attempt } of committed) {
      const value = encodeTransactionCommand({ op: Op.resolve, attempt, commits: true });
      try {
        machine.apply(AFTER_LOG, recoveryEntry([{ op: Op.resolve, shard, value }]), undefined);
      } catch (error) {
        observer.damage(`shard ${shard} lacks part of a committed transaction: ${corruptionOf(error)}`);
      }
    }
    const open = intents.length - committed.length;
    if (open > 0)
      observer.note(`${name}: omitted ${plural(open, 'prepared transaction part')} of unknown outcome`);
  }
}
