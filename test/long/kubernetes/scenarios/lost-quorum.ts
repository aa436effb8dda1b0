import assert from 'node:assert/strict';
import { followInterrupted } from '../interruptions.ts';
import { writeRecords } from '../records.ts';
import { expectSpread, flotilla } from '../stores.ts';
import { eventually, type Workspace } from '../workspace.ts';
import { waitForRestorePoint } from './backups.ts';

/** Two of the three stores lose their volumes, and the cluster is recovered from the third. */
export async function lostQuorum(workspace: Workspace): Promise<void> {
  const expectRecords = await writeRecords(workspace, 'lost-quorum');
  // The survivor has applied every record once its replicas equal the others.
  await flotilla(workspace, 'verify');
  const { clusterId } = await expectSpread(workspace, 3);
  await assert.rejects(workspace.follow('Stopping the stores'), /this cluster needs no recovery/);
  await workspace.run('kubectl delete pvc data-flotilla-{1,2} --wait=false');
  // kubectl can hang if it waits for several pods that their StatefulSet creates again.
  await Promise.all([1, 2].map((ordinal) => workspace.run(`kubectl delete pod flotilla-${ordinal}`)));
  await eventually('the loss to be reported', async () =>
    /lost the disks of a quorum/.test(await flotilla(workspace, 'status').catch(String)),
  );

  await assert.rejects(
    workspace.follow('Stopping the stores', { 'flotilla-1': 'flotilla-0' }),
    /replicas still run on flotilla-0/,
  );
  const volume = await workspace.get('pvc/data-flotilla-1', '.spec.volumeName');
  await workspace.run(`kubectl patch pv ${volume} -p '{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}'`);
  await assert.rejects(workspace.follow('Rebuilding the cluster'), /no recovery is in progress/);
  await followInterrupted(workspace, 'Stopping the stores');
  await assert.rejects(
    workspace.follow('Stopping the stores', { 'flotilla-1': 'flotilla-0' }),
    /none can check flotilla-0/,
  );
  await assert.rejects(workspace.follow('Rebuilding the cluster'), /has no plan/);
  assert.equal(await workspace.get(`pv/${volume}`, '.spec.persistentVolumeReclaimPolicy'), 'Retain');
  assert.match(await followInterrupted(workspace, 'Copying the survivors'), /rebuild from flotilla-0/);
  assert.match(
    await workspace.run('cut -c1-40 production/safety-copy/*/flotilla-0.jsonl'),
    /"lost-quorum\/0"/,
  );
  await followInterrupted(workspace, 'Rebuilding the cluster');
  assert.notEqual((await expectSpread(workspace, 3)).clusterId, clusterId);
  await expectRecords();
  await workspace.follow('Removing the safety copy');
  await flotilla(workspace, 'put app/recovered 1 --token-file - <production/secrets/app.token');
  await waitForRestorePoint(workspace);
}
