import { CorruptionError, type GroupName, type HardState, type Message, type RaftId } from '@flotilla/base';
import {
  type Failpoints,
  type LogStore,
  type LogWrite,
  noFailpoints,
  type ReplicaRecord,
} from '@flotilla/ports';
import type { SnapshotStaging } from '../snapshot/staging.ts';

export interface LogWriteState {
  /** A new commit index that waits for the replica's next log write. */
  lazyHardState: { term: number; vote: RaftId; commit: number } | undefined;
}

/** What a log write needs of its replica. */
interface WritingReplica {
  readonly group: GroupName;
  readonly name: string;
  readonly logWrites: LogWriteState;
  readonly staging: SnapshotStaging;
  record(generation: number, start: ReplicaRecord['start']): ReplicaRecord;
}

/**
 * Builds the log write for a storage append message. Returns undefined if its responses only wait for earlier
 * writes.
 *
 * A new commit index alone needs no sync and is deferred to the next write. A crash may lose it, but then no
 * later write survives either; see `mustSync` of the Raft Ready for why that matters.
 */
export function makeLogWrite(
  replica: WritingReplica,
  message: Message,
  logStore: LogStore,
  failpoints: Failpoints = noFailpoints,
): LogWrite | undefined {
  const { group } = replica;
  const { entries, snapshot } = message;
  const hardState = hardStateOf(message) ?? replica.logWrites.lazyHardState;
  replica.logWrites.lazyHardState = undefined;
  if (snapshot !== undefined) {
    const { staged } = replica.staging;
    if (staged === undefined || staged.meta.index !== snapshot.index) {
      throw new CorruptionError(
        `group ${replica.name}: the snapshot at index ${snapshot.index} was never staged`,
      );
    }
    replica.staging.beginInstall();
    const start = { index: snapshot.index, term: snapshot.term, confState: snapshot.confState };
    const write = { group, replica: replica.record(staged.generation, start) };
    return withHardState(entries.length > 0 ? { ...write, entries } : write, hardState);
  }
  if (entries.length > 0) return withHardState({ group, entries }, hardState);
  if (hardState === undefined) return undefined;
  const last = logStore.hardState(group);
  const mustSync = last?.term !== hardState.term || last.vote !== hardState.vote;
  if (mustSync || failpoints.take('commit-index-written')) return { group, hardState };
  replica.logWrites.lazyHardState = hardState;
  return undefined;
}

function withHardState(write: LogWrite, hardState: HardState | undefined): LogWrite {
  return hardState === undefined ? write : { ...write, hardState };
}

/** Zeros mean that the hard state did not change. */
function hardStateOf(message: Message): HardState | undefined {
  const { term, vote, commit } = message;
  return term === 0 && vote === 0 && commit === 0 ? undefined : { term, vote, commit };
}
