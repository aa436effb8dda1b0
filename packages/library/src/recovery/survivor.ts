import { CorruptionError, LIBRARY_CLUSTER_PREFIX, UsageError } from '@flotilla/base';
import {
  type GroupMachine,
  machinePrefix,
  quarantineReason,
  replayReplica,
  storedMeta,
} from '@flotilla/host';
import { brokenKey } from '@flotilla/host/internal/layout';
import type { LogReader, StateStore } from '@flotilla/ports';
import {
  deleteAddressBook,
  storedIdentity,
  withOfflineDirectory,
} from '@flotilla/server/internal/library-files';
import { NodeRandom } from '@flotilla/transport';
import { recoveredClusterId } from '@flotilla/wire';
import { pagesOf, positionOf } from '../backup/stored-state.ts';
import { GROUP } from '../core/context.ts';
import { DIVERGED } from '../core/divergence.ts';
import { entryMessage, type MachineRecord } from '../core/formats.ts';
import type { RecoverySummary } from './api.ts';
import { checkNotMarked, parseMark, withMark } from './marks.ts';
import { foundCluster, offlineMachine, type Recovery, withDirectory } from './rewrite.ts';
import { refuseRunningMembers } from './running-members.ts';

export const OTHER_SOURCE = 'Use the directory of another node, or restore a backup with restoreRaft';

interface Replayed {
  readonly record: MachineRecord;
  readonly generation: number;
  readonly log: NonNullable<RecoverySummary['log']>;
  readonly warnings: string[];
}

/** Makes the directory of a stopped node a cluster of one. It changes nothing before it has read the whole state. */
export async function recoverSurvivor(recovery: Recovery): Promise<RecoverySummary> {
  const storedId = await checkIdentity(recovery);
  const { mark, clusterId } = parseMark(storedId);
  const summary = await withOfflineDirectory(recovery.dataDir, async ({ store }) => {
    const { record, generation, log, warnings } = replay(recovery, store);
    let bytes = 0;
    for (const page of pagesOf(store.stateStore, machinePrefix(GROUP, generation))) {
      bytes += page.length;
      recovery.report({ phase: 'verifying', bytes, totalBytes: undefined });
      await new Promise((resolve) => setImmediate(resolve));
    }
    if (mark === 'fenced') warnings.push('the cluster was already recovered from another directory');
    if (mark === 'recovering') warnings.push('a recovery of this directory was interrupted');
    return { clusterId, ...positionOf(record), bytes, log, warnings };
  });
  if (recovery.isDryRun) return summary;
  if (mark !== 'recovering') await refuseRunningMembers(recovery);
  const newClusterId =
    mark === 'recovering' ? clusterId : recoveredClusterId(clusterId, new NodeRandom().u32());
  await withDirectory(recovery, storedId, async (directory) => {
    const { record, generation, log } = replay(recovery, directory);
    await directory.changeCluster(withMark('recovering', newClusterId));
    // The stored addresses of the former members would take precedence over `peers`.
    await deleteAddressBook(directory.path);
    directory.stateStore.delete(brokenKey(GROUP, generation));
    await foundCluster(directory, record, generation, log.lastIndex + 1);
  });
  return { ...summary, newClusterId };
}

/** Returns the stored cluster ID. */
async function checkIdentity({ dataDir, id }: Recovery): Promise<string> {
  const { clusterId: storedId = '', storeId } = (await storedIdentity(dataDir)) ?? {};
  const { mark, clusterId } = parseMark(storedId);
  if (mark === 'restoring') checkNotMarked(dataDir, storedId);
  if (!clusterId.startsWith(LIBRARY_CLUSTER_PREFIX)) throw noState(dataDir);
  if (storeId !== id)
    throw new UsageError(`${dataDir} belongs to node ${storeId}, not to ${id}: correct id or dataDir`);
  return storedId;
}

function noState(dataDir: string): Error {
  return new UsageError(`${dataDir} holds no state of flotilla/raft. ${OTHER_SOURCE}`);
}

/** Applies the rest of the log in the open state transaction. */
function replay(
  recovery: Recovery,
  stores: { readonly logStore: LogReader; readonly stateStore: StateStore },
): Replayed {
  const { logStore, stateStore } = stores;
  if (logStore.damaged().length > 0) throw new CorruptionError('its log is corrupt');
  const [replica] = logStore.replicas();
  if (replica === undefined) throw noState(recovery.dataDir);
  const { generation } = replica;
  const stopReason = quarantineReason(stateStore, replica);
  const isDiverged = stopReason?.startsWith(DIVERGED) === true;
  if (stopReason !== undefined && !isDiverged) throw new CorruptionError(stopReason);

  let members = storedMeta(stateStore, GROUP, generation)?.members ?? [];
  const machine = offlineMachine(recovery, stateStore, generation, () => members);
  // In 0.5.0, a diverged state can be ahead of its applied index. A replay could then apply commands twice, so they are
  // only counted, which keeps their indexes from being used again.
  let skipped = 0;
  const counter: GroupMachine = {
    load: () => machine.load(),
    apply(_index, data) {
      const { body } = entryMessage.decode(data);
      if (body.kind === 'commands') skipped += body.commands.length;
    },
    flush() {},
    durable() {},
  };
  const {
    appliedIndex: lastIndex,
    appliedTerm: lastTerm,
    commit,
  } = replayReplica(stores, replica, isDiverged ? counter : machine, (_entry, current) => {
    members = current;
  });
  if (lastIndex === 0) throw noState(recovery.dataDir);

  const { warnings } = machine;
  if (isDiverged)
    warnings.push(
      'the node stopped because its state differs from that of the majority: recovery keeps that state, and ' +
        'discards the later commands in its log, although appliedIndex and lastIndex count them',
    );
  else if (commit < lastIndex)
    warnings.push(`the log entries after ${commit} are not known to be committed: recovery applies them`);
  const log = { lastTerm, lastIndex, members: [...new Set(members.map(({ storeId }) => storeId))].sort() };
  return { record: { ...machine.record, index: machine.record.index + skipped }, generation, log, warnings };
}
