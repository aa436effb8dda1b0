import { must, Xxh64 } from '@flotilla/base';
import { forcedLogWrites, machinePrefix, putForcedMeta } from '@flotilla/host';
import type { LogSink, StateStore } from '@flotilla/ports';
import type { DataDirectory } from '@flotilla/server/internal/library-files';
import { openStorage } from '@flotilla/server/runtime';
import { commitState } from '../backup/stored-state.ts';
import { GROUP } from '../core/context.ts';
import { type MachineRecord, recordMessage } from '../core/formats.ts';
import { type AnyMachine, programOf } from '../core/node-core.ts';
import { LibraryMachine, type MachineOptions, recordKey } from '../core/state/machine.ts';
import { initialRoster } from '../core/state/roster.ts';
import type { Progress } from './api.ts';
import { unlessDiskFull } from './full-disk.ts';
import { parseMark } from './marks.ts';

/** The steps that are common to a recovery and a restore. */

/** The checked options of `recoverRaft` or `restoreRaft`. */
export interface Recovery {
  readonly dataDir: string;
  readonly id: string;
  readonly peers: Readonly<Record<string, string>> | undefined;
  readonly machine: AnyMachine;
  readonly log: LogSink;
  readonly isDryRun: boolean;
  /** Throws if the call was aborted. */
  readonly report: (progress: Progress) => void;
}

export function offlineMachine(
  { machine, log }: Recovery,
  store: StateStore,
  generation: number,
  members: MachineOptions['members'],
): LibraryMachine {
  return new LibraryMachine({
    store,
    prefix: machinePrefix(GROUP, generation),
    hasher: new Xxh64(),
    program: programOf(machine, log),
    members,
    takeCalls: () => undefined,
    onApplied: undefined,
  });
}

/** Opens the directory for writing. Rejects if it has taken another ID since `storedId` was read. */
export async function withDirectory(
  { dataDir, id, log }: Recovery,
  storedId: string,
  use: (directory: DataDirectory) => Promise<void>,
): Promise<void> {
  const { directory, timers } = await openStorage(
    dataDir,
    { storeId: id, clusterId: storedId, isLibrary: true },
    log,
  );
  try {
    await use(directory);
  } finally {
    timers.stop();
    await directory.close();
  }
}

/**
 * Makes a marked directory the only member of its cluster, with a log that continues after `index`. The mark is removed
 * last. Each earlier step leaves a directory on which the whole recovery can be repeated.
 */
export async function foundCluster(
  directory: DataDirectory,
  record: MachineRecord,
  generation: number,
  index: number,
): Promise<void> {
  const { logStore, stateStore, identity } = directory;
  const { clusterId, storeId, incarnation } = must(identity, 'the identity of a marked directory');
  const [former] = logStore.replicas();
  const raftId = (former?.raftId ?? 0) + 1;
  const term = ((former && logStore.hardState(GROUP)?.term) ?? 0) + 1;
  const voters = [{ raftId, storeId, storeIncarnation: incarnation }];
  const forced = { group: GROUP, raftId, generation, index, term, voters };
  const roster = { ...initialRoster(voters), lastRaftId: raftId };
  stateStore.put(
    recordKey(machinePrefix(GROUP, generation)),
    recordMessage.encode({ ...record, roster, sessions: [] }),
  );
  putForcedMeta(stateStore, forced);
  await unlessDiskFull(directory, commitState(stateStore));
  const logged = new Promise<void>((resolve, reject) =>
    logStore.commit(forcedLogWrites(logStore, forced), (failure) => (failure ? reject(failure) : resolve())),
  );
  await unlessDiskFull(directory, logged);
  await directory.changeCluster(parseMark(clusterId).clusterId);
}
