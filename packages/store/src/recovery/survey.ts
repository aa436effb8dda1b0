import {
  CorruptionError,
  type Entry,
  EntryKind,
  groupNameText,
  isReadError,
  READ_ERROR_ADVICE,
  sameGroup,
  UsageError,
  Writer,
} from '@flotilla/base';
import { controllerCheck } from '@flotilla/controller';
import { machinePrefix, quarantineReason, replayReplica } from '@flotilla/host';
import { DataGroup, storedShards } from '@flotilla/kv';
import type { ReplicaRecord } from '@flotilla/ports';
import { type ClusterConfig, clusterFormat, EntryBody, writeConfig } from '@flotilla/wire';
import { copyOf } from './copies.ts';
import { formerReplicas } from './former-replicas.ts';
import { corruptionOf, type OfflineStore, offlineMachine, savedConfig } from './offline-store.ts';
import { reportTransactions } from './offline-transactions.ts';
import type { ReplicaContent, ReplicaReport, ShardCopy, SurvivorReport } from './report.ts';

/** More generations than a replica ever uses, for one whose own are unknown. */
const UNREADABLE_GENERATIONS = 1_000_000;
const FORMER_STATE =
  'an incomplete rebuild has kept its former state, which the recovery deletes. Save it first with flotilla dump --from-disk';

/**
 * Replays and verifies every replica of a stopped store. The replay stays in the open state transaction, which the
 * caller must discard.
 */
export function surveyStore(
  store: OfflineStore,
  identity: Omit<SurvivorReport, 'position' | 'config' | 'replicas'>,
  onProgress: (done: number, total: number) => void = () => {},
): SurvivorReport {
  const config = savedConfig(store);
  const records = store.logStore.replicas();
  const replicas = records.map((record, at) => {
    onProgress(at, records.length);
    const report = surveyReplica(store, record, config);
    return hasFormerState(store, record, config) ? { ...report, damage: FORMER_STATE } : report;
  });
  for (const group of store.logStore.damaged()) {
    if (records.some((record) => sameGroup(record.group, group))) continue;
    const damage = 'its record in the log is corrupt';
    replicas.push({ group, raftId: 0, generation: UNREADABLE_GENERATIONS, damage });
  }
  return { ...identity, position: storePosition(store), config: configText(config), replicas };
}

/** The number of the saved config and the end of each readable log. */
export function storePosition(store: OfflineStore): string {
  const { logStore } = store;
  const logs = logStore.replicas().map(({ group, raftId, generation, removed }) => {
    const isReadable = !removed && !logStore.damaged().some((each) => sameGroup(each, group));
    const last = isReadable ? logStore.span(group).last : 0;
    return [groupNameText(group), raftId, generation, last, isReadable && logStore.term(group, last)].join(
      ' ',
    );
  });
  return [savedConfig(store).number, ...logs.sort()].join();
}

function configText(config: ClusterConfig): string {
  if (config.number === 0) return '';
  const out = new Writer(4096);
  writeConfig(out, config);
  return out.take().toHex();
}

function hasFormerState({ stateStore }: OfflineStore, record: ReplicaRecord, config: ClusterConfig): boolean {
  const unreadable: string[] = [];
  const found = [...formerReplicas(stateStore, record, config, (message) => unreadable.push(message))];
  return found.length + unreadable.length > 0;
}

function surveyReplica(store: OfflineStore, record: ReplicaRecord, config: ClusterConfig): ReplicaReport {
  const { group, raftId, generation } = record;
  if (record.removed) return { group, raftId, generation };
  try {
    const reason = quarantineReason(store.stateStore, record);
    if (reason !== undefined) throw new CorruptionError(reason);
    return { group, raftId, generation, content: contentOf(store, record, config) };
  } catch (error) {
    if (isReadError(error)) {
      throw new UsageError(
        `the replica of group ${group.gid} cannot be read, and a recovery would delete it: ${(error as Error).message}. ${READ_ERROR_ADVICE}`,
      );
    }
    return { group, raftId, generation, damage: corruptionOf(error) };
  }
}

function contentOf(store: OfflineStore, record: ReplicaRecord, config: ClusterConfig): ReplicaContent {
  const machine = offlineMachine(store, record, config);
  const prefix = machinePrefix(record.group, record.generation);
  let lastStepIndex = 0;
  const replayed = replayReplica(store, record, machine, (entry) => {
    if (isStep(entry)) lastStepIndex = entry.index;
  });
  const {
    appliedIndex: lastIndex,
    appliedTerm: lastTerm,
    commit,
    confStates,
    members,
    settledChange,
  } = replayed;
  const { lastStamp } = machine;
  const common = {
    lastIndex,
    lastTerm,
    commit,
    lastStepIndex,
    confStates,
    members,
    settledChange,
    lastStamp,
  };
  if (machine instanceof DataGroup) {
    const intents = machine.transactions.open().intents.length;
    const shards = verifiedCopies(store, prefix).map((copy): ShardCopy => {
      const marker = machine.standby(copy.shard);
      return marker === undefined ? copy : { ...copy, standby: { role: marker.role, claim: marker.claim } };
    });
    const restoring = shards
      .map(({ shard }) => shard)
      .filter((shard) => machine.restoring(shard) !== undefined);
    const transactions = config.origins && reportTransactions({ store, prefix, machine });
    return {
      ...common,
      format: machine.format,
      shards,
      restoring,
      intents,
      config: '',
      ...(transactions && { transactions }),
    };
  }
  const check = controllerCheck(store.stateStore, prefix);
  for (const [from, to] of check.ranges) {
    store.stateStore.scan(from, to, (key, value) => {
      check.visit(key, value);
      return true;
    });
  }
  check.finish();
  const format = clusterFormat(machine.config);
  return { ...common, format, shards: [], restoring: [], intents: 0, config: configText(machine.config) };
}

function isStep({ kind, data }: Entry): boolean {
  return (
    kind !== EntryKind.normal ||
    data[1] === EntryBody.move ||
    data[1] === EntryBody.split ||
    data[1] === EntryBody.merge ||
    data[1] === EntryBody.createRanges
  );
}

/**
 * Returns the shard copies of a replica, and throws if one is corrupt. Recovery deletes the other replicas of a
 * group, so it must not choose a corrupt one.
 */
function verifiedCopies({ stateStore }: OfflineStore, prefix: Uint8Array): ShardCopy[] {
  return storedShards(stateStore, prefix).map((status) => {
    if (!status.isWhole) throw new CorruptionError(`shard ${status.shard} does not match its digest`);
    return copyOf(status);
  });
}
