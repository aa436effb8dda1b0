import { must, prefixEnd, UsageError } from '@flotilla/base';
import { machinePrefix, storedReplicas } from '@flotilla/host';
import { putRecords, type StateStore } from '@flotilla/ports';
import { readOnlyStore, storedIdentity, withBackup } from '@flotilla/server/internal/library-files';
import { NodeRandom, NodeTimers } from '@flotilla/transport';
import { commitState, positionOf } from '../backup/stored-state.ts';
import { GROUP } from '../core/context.ts';
import { STORAGE_FORMAT } from '../core/limits.ts';
import { newClusterId } from '../core/members/bootstrap.ts';
import { storedRecord } from '../core/state/machine.ts';
import type { RecoverySummary } from './api.ts';
import { unlessDiskFull } from './full-disk.ts';
import { parseMark, withMark } from './marks.ts';
import { foundCluster, offlineMachine, type Recovery, withDirectory } from './rewrite.ts';

const COMMIT_BYTES = 32 * 1_048_576;

/** Makes an empty directory a cluster of one. It changes nothing before it has verified the whole backup. */
export async function restoreBackup(recovery: Recovery, path: string): Promise<RecoverySummary> {
  const { dataDir, isDryRun, report } = recovery;
  const markedId = await markedIdFor(dataDir);
  const notEmpty = `${dataDir} is not empty: a restore needs a new or empty directory`;
  if (markedId === undefined && !isDryRun) throw new UsageError(notEmpty);

  return withBackup(path, async (read, totalBytes) => {
    const scratch = readOnlyStore({ get: () => undefined, walk() {} }, new NodeTimers());
    let needsPages = true;
    const header = await read((page, bytes) => {
      if (needsPages) putPage(scratch, 0, page);
      // The first page has the record, which is all that a map needs for loading.
      needsPages &&= storedRecord(scratch, machinePrefix(GROUP, 0))?.kind === 'memory';
      report({ phase: 'verifying', bytes, totalBytes });
    });
    const machine = offlineMachine(recovery, scratch, 0, () => []);
    machine.load();
    const { record, warnings } = machine;
    const summary = { ...header, ...positionOf(record), bytes: totalBytes, warnings };
    if (markedId === undefined) return { ...summary, warnings: [...warnings, notEmpty] };
    if (isDryRun) return summary;

    await withDirectory(recovery, markedId, async (directory) => {
      const { stateStore } = directory;
      if (directory.identity === undefined) await directory.establish(markedId);
      await directory.raiseFormat(STORAGE_FORMAT);
      // The node deletes the generations of interrupted attempts when it opens.
      const generation = ([...storedReplicas(stateStore)].at(-1)?.generation ?? 0) + 1;
      await read(async (page, bytes) => {
        putPage(stateStore, generation, page);
        if (stateStore.pendingBytes >= COMMIT_BYTES) await unlessDiskFull(directory, commitState(stateStore));
        report({ phase: 'copying', bytes, totalBytes });
      });
      await foundCluster(directory, record, generation, 1);
    });
    return { ...summary, newClusterId: parseMark(markedId).clusterId };
  });
}

/**
 * Returns the ID that the directory has during the restore, or undefined if it is not empty. The ID is unrelated to that
 * of the backup, because an old backup must not fence a cluster that still runs.
 */
async function markedIdFor(dataDir: string): Promise<string | undefined> {
  const storedId = (await storedIdentity(dataDir))?.clusterId;
  if (storedId === '') return withMark('restoring', newClusterId(new NodeRandom()));
  return parseMark(storedId ?? '').mark === 'restoring' ? storedId : undefined;
}

function putPage(store: StateStore, generation: number, records: Uint8Array): void {
  const prefix = machinePrefix(GROUP, generation);
  putRecords(store, { prefix, records, from: prefix, to: must(prefixEnd(prefix), 'the prefix has an end') });
}
