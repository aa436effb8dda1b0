import {
  type ConfState,
  CorruptionError,
  type Entry,
  EntryKind,
  type GroupName,
  groupNameText,
  must,
  type RaftId,
  sameGroup,
  utf8Decode,
} from '@flotilla/base';
import type { LogReader, LogWrite, ReplicaRecord, StateStore, StateView } from '@flotilla/ports';
import { changeMembership, decodeConfChange } from '@flotilla/raft';
import type { ReplicaPlace } from '@flotilla/wire';
import { brokenKey, decodeMeta, MetaEncoder, metaKey, type ReplicaMeta } from '../replica/layout.ts';
import { initialMembership, Membership } from '../replica/membership.ts';
import type { GroupMachine } from '../replica/state-machine.ts';

/** Reads and rewrites the replicas of a stopped store, without a Raft core. */

const PAGE_BYTES = 4 * 1024 * 1024;

/** A replica after its last log entry. */
export interface ReplayedReplica extends ReplicaMeta {
  /** The highest index that this replica knows to be committed. */
  readonly commit: number;
  /** The membership at `commit`, and each later one. */
  readonly confStates: readonly ConfState[];
}

/** Returns undefined if the generation has no state. */
export function storedMeta(
  state: Pick<StateView, 'get'>,
  group: GroupName,
  generation: number,
): ReplicaMeta | undefined {
  const stored = state.get(metaKey(group, generation));
  return stored && decodeMeta(stored);
}

/** Whether a replica's state includes all entries that its log has dropped. */
export function reachesLog(
  state: Pick<StateView, 'get'>,
  { group, generation, start }: ReplicaRecord,
): boolean {
  return (storedMeta(state, group, generation)?.appliedIndex ?? -1) >= start.index;
}

/** Returns why the replica was quarantined, if it was. */
export function quarantineReason(state: StateView, { group, generation }: ReplicaRecord): string | undefined {
  const reason = state.get(brokenKey(group, generation));
  return reason && utf8Decode(reason);
}

/**
 * Loads the machine and applies the rest of the log, including entries that are not known to be committed: the leader
 * may have acknowledged them. The effects stay in the open state transaction, and the metadata is not updated.
 */
export function replayReplica(
  { logStore, stateStore }: { readonly logStore: LogReader; readonly stateStore: StateView },
  { group, generation }: ReplicaRecord,
  machine: GroupMachine,
  onEntry?: (entry: Entry, members: readonly ReplicaPlace[]) => void,
): ReplayedReplica {
  machine.load();
  const meta = storedMeta(stateStore, group, generation);
  const { first, last } = logStore.span(group);
  if (meta === undefined || meta.appliedIndex < first - 1) {
    throw new CorruptionError(`group ${groupNameText(group)}: the state is missing or older than the log`);
  }
  const commit = Math.max(meta.appliedIndex, logStore.hardState(group)?.commit ?? 0);
  const membership = new Membership(meta, meta.appliedIndex);
  let confStates = [meta.confState];
  let { appliedIndex, appliedTerm } = meta;
  while (appliedIndex < last) {
    for (const entry of logStore.entries(group, appliedIndex + 1, last + 1, PAGE_BYTES)) {
      if (entry.kind !== EntryKind.normal) {
        const confState = applyConfChange(membership, entry);
        confStates = entry.index <= commit ? [confState] : [...confStates, confState];
      } else if (entry.data.length > 0) {
        machine.apply(entry.index, entry.data, undefined);
      }
      onEntry?.(entry, membership.state.members);
      appliedIndex = entry.index;
      appliedTerm = entry.term;
    }
  }
  machine.flush();
  return { ...membership.state, appliedIndex, appliedTerm, commit, confStates };
}

function applyConfChange(membership: Membership, { index, data }: Entry): ConfState {
  const change = decodeConfChange(data);
  const outcome = changeMembership(membership.state.confState, change);
  if (!outcome.ok)
    throw new CorruptionError(`entry ${index} is an invalid membership change: ${outcome.reason}`);
  membership.apply(index, change, outcome.conf);
  return outcome.conf;
}

/** A replica whose state counts as a snapshot at `index`, with a membership that no log entry produced. */
export interface ForcedReplica {
  readonly group: GroupName;
  readonly raftId: RaftId;
  readonly generation: number;
  readonly index: number;
  readonly term: number;
  readonly voters: readonly ReplicaPlace[];
}

/** Writes the metadata into the open state transaction. It must be durable before {@link forcedLogWrites} are. */
export function putForcedMeta(
  state: StateStore,
  { group, generation, index, term, voters }: ForcedReplica,
): void {
  state.put(metaKey(group, generation), new MetaEncoder().encode(index, term, initialMembership(voters)));
}

/** Replaces the log with an empty one. A store holds one replica per gid, so a removed group must make way. */
export function forcedLogWrites(logStore: LogReader, forced: ForcedReplica): LogWrite[] {
  const { group, raftId, generation, index, term, voters } = forced;
  const start = { index, term, confState: initialMembership(voters).confState };
  const tombstones = logStore
    .replicas()
    .filter((record) => record.group.gid === group.gid && !sameGroup(record.group, group) && !record.removed)
    .map((record) => ({ group: record.group, replica: { ...record, removed: true } }));
  const replica = { group, raftId, generation, start, removed: false };
  return [...tombstones, { group, replica, hardState: { term, vote: 0, commit: index } }];
}

/** Returns the record of a replica that must exist. */
export function recordOf(logStore: LogReader, group: GroupName): ReplicaRecord {
  const record = logStore.replicas().find((each) => sameGroup(each.group, group));
  return must(record, () => `the store has a replica of group ${groupNameText(group)}`);
}
