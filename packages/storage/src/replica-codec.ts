import type { GroupName, HardState, Reader, Writer } from '@flotilla/base';
import type { ReplicaRecord } from '@flotilla/ports';

/** Disk encodings that the segmented log shares with the LMDB log. */

const RAFT_IDS_MAX = 1_000;

export function writeReplica(out: Writer, record: ReplicaRecord): void {
  out.u53(record.raftId);
  out.u53(record.generation);
  out.bool(record.removed);
  out.u53(record.start.index);
  out.u53(record.start.term);
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = record.start.confState;
  for (const ids of [voters, votersOutgoing, learners, learnersNext]) {
    out.u32(ids.length);
    for (const id of ids) out.u53(id);
  }
  out.bool(autoLeave);
}

export function readReplica(from: Reader, group: GroupName): ReplicaRecord {
  const raftId = from.u53();
  const generation = from.u53();
  const removed = from.bool();
  const index = from.u53();
  const term = from.u53();
  const ids = (): number[] => Array.from({ length: from.count(RAFT_IDS_MAX, 8) }, () => from.u53());
  const voters = ids();
  const votersOutgoing = ids();
  const learners = ids();
  const learnersNext = ids();
  const confState = { voters, votersOutgoing, learners, learnersNext, autoLeave: from.bool() };
  return { group, raftId, generation, removed, start: { index, term, confState } };
}

export function writeHardState(out: Writer, state: HardState): void {
  out.u53(state.term);
  out.u53(state.vote);
  out.u53(state.commit);
}

export function readHardState(from: Reader): HardState {
  return { term: from.u53(), vote: from.u53(), commit: from.u53() };
}

/** Stands for a record that is unreadable or not written yet. No replica has Raft ID 0. */
export function unknownReplica(group: GroupName): ReplicaRecord {
  const confState = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return { group, raftId: 0, generation: 0, start: { index: 0, term: 0, confState }, removed: false };
}
