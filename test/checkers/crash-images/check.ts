import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { EntryKind, groupNameText } from '@flotilla/base';
import { type DataDirectory, openDataDirectory } from '@flotilla/storage';
import { NodeTimers } from '@flotilla/transport';
import { digestOfLog, digestsOfState, type Guarantees, PART_BYTES } from './guarantees.ts';
import { appliedKey } from './replica.ts';

/** Opens the image as a store would. Returns the violated guarantee, or undefined. */
export async function problemOf(disk: string, guarantees: Guarantees): Promise<string | undefined> {
  const timers = new NodeTimers();
  let directory: DataDirectory;
  try {
    directory = await openDataDirectory(join(disk, 'data'), { storeId: 's1' }, { timers });
  } catch (error) {
    return `it cannot be opened: ${String(error)}`;
  }
  try {
    const problem = problemIn(directory, guarantees);
    if (problem !== undefined || directory.identity === undefined) return problem;
    await commitMore(directory, guarantees);
    const later = problemIn(directory, guarantees);
    if (later !== undefined) return `after the next commit: ${later}`;
  } catch (error) {
    return `it cannot be used: ${String(error)}`;
  } finally {
    timers.stop();
    await directory.close();
  }
  const files = readdirSync(join(directory.path, 'state/tables')).filter((name) => name.endsWith('.table'));
  const { tables } = directory.stateStore.stats();
  return files.length === tables ? undefined : `it keeps ${files.length} table files for ${tables} tables`;
}

function problemIn(
  { identity, logStore, stateStore }: DataDirectory,
  guarantees: Guarantees,
): string | undefined {
  if (guarantees.isEstablished && identity === undefined) return 'it has lost its identity';
  const corrupt = logStore.damaged().map(groupNameText);
  if (corrupt.length > 0) return `log: corruption in ${corrupt.join(', ')}`;
  const logs = logStore.replicas().map(({ group }) => [groupNameText(group), digestOfLog(logStore, group)]);
  const log = guarantees.problem('log', Object.fromEntries(logs));
  if (log !== undefined) return `log: ${log}`;
  const state = guarantees.problem('state', digestsOfState(stateStore, new Uint8Array([0]), undefined));
  if (state !== undefined) return `state: ${state}`;
  // Log and state must also be consistent: the log must continue from the applied index.
  for (const { group, generation, removed, start } of logStore.replicas()) {
    const stored = removed ? undefined : stateStore.get(appliedKey(group.gid, generation));
    const applied = stored === undefined ? 0 : new DataView(stored.buffer, stored.byteOffset).getFloat64(0);
    const { last } = logStore.span(group);
    if (!removed && (applied < start.index || applied > last)) {
      return `${groupNameText(group)}: the state is applied up to ${applied}, the log has ${start.index + 1}..${last}`;
    }
  }
  return undefined;
}

/** Commits new data and merges it, which exposes a corrupt free list or a reused table number. */
async function commitMore({ logStore, stateStore }: DataDirectory, guarantees: Guarantees): Promise<void> {
  const group = { gid: 999, incarnation: 1 };
  const key = appliedKey(group.gid, 1);
  for (const part of [groupNameText(group), key.subarray(0, PART_BYTES).toHex()]) {
    guarantees.take({ kind: 'released', part });
  }
  const confState = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const start = { index: 0, term: 0, confState };
  const entry = { index: 1, term: 1, kind: EntryKind.normal, data: new Uint8Array(100_000) };
  const write = {
    group,
    replica: { group, raftId: 1, generation: 1, start, removed: false },
    entries: [entry],
  };
  stateStore.put(key, new Uint8Array(100_000));
  const failures = await Promise.all([
    new Promise((resolve) => logStore.commit([write], resolve)),
    new Promise((resolve) => stateStore.commit(resolve, 'soon')),
  ]);
  for (const failure of failures) if (failure !== undefined) throw failure;
  await new Promise<void>((resolve) => stateStore.mergeAll(resolve));
}
