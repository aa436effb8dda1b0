import assert from 'node:assert/strict';
import { followInterrupted } from '../interruptions.ts';
import { underLoad } from '../load.ts';
import { ownOverlay, patch, smallStores, writeInstallationId, writeOverlay } from '../overlays.ts';
import { writeRecords } from '../records.ts';
import { expectSpread, flotilla, incarnations, podIds, settledStatus, waitForScaler } from '../stores.ts';
import { eventually, type Workspace } from '../workspace.ts';

/** Runs a job with the command that the manual gives for the job `restore`. */
export async function runJob(
  workspace: Workspace,
  name: string,
  components: readonly string[] = [],
): Promise<void> {
  writeOverlay(workspace, name, `jobs/${name}`, [], components);
  await workspace.follow('Restoring a backup', { 'deploy/jobs/restore': name });
}

/** Evicts the job while shards are moving. It must not count as complete, and its next pod must finish. */
async function grow(workspace: Workspace): Promise<void> {
  await workspace.run('kubectl scale statefulset/flotilla --replicas=6');
  await flotilla(workspace, 'policy --move-rate 16KB');
  await eventually('six stores', async () => (await settledStatus(workspace)).stores.length === 6);
  writeOverlay(workspace, 'join', 'jobs/join');
  await workspace.run('kubectl create -k join');
  await eventually('shards to move', async () =>
    /\d+ of \d+ shards/.test(await workspace.run('kubectl logs job/flotilla-join').catch(String)),
  );
  const pods = 'pods --selector=job-name=flotilla-join';
  const evicted = await workspace.get(pods, '.items[0].metadata.name');
  await workspace.evict(evicted);
  await workspace.run(`kubectl wait --for=delete --timeout=5m pod/${evicted}`);
  await flotilla(workspace, 'policy --move-rate unlimited');
  await workspace.run('kubectl wait --for=condition=Complete --timeout=10m job/flotilla-join');
  assert.equal(await workspace.get(pods, '.items[*].status.phase'), 'Succeeded');
  const { stores, moves } = await expectSpread(workspace, 6);
  assert.deepEqual(moves, []);
  assert.deepEqual(
    stores.map(({ replicas }) => replicas),
    [3, 3, 3, 1, 1, 1],
  );
}

async function shrink(workspace: Workspace): Promise<void> {
  await runJob(workspace, 'drain');
  await workspace.run('kubectl scale statefulset/flotilla --replicas=3');
  await workspace.run('kubectl wait --for=delete --timeout=5m pod flotilla-{3,4,5}');
  await flotilla(workspace, 'forget flotilla-{3,4,5}');
  await workspace.run('kubectl delete pvc data-flotilla-{3,4,5}');
  await expectSpread(workspace, 3);
  await runJob(workspace, 'leave');
  await eventually('group 3 to be removed', async () =>
    (await settledStatus(workspace)).groups.every(({ gid }) => gid !== 3),
  );
}

async function addScalerAndGrowVolumes(workspace: Workspace): Promise<void> {
  const before = await incarnations(workspace);
  const larger = patch(
    'StatefulSet',
    '/spec/volumeClaimTemplates/0/spec/resources/requests/storage',
    '100Gi',
  );
  writeOverlay(workspace, 'unscaled', 'overlays/three-zone', [smallStores, larger]);
  await assert.rejects(workspace.run('kubectl apply -k unscaled'), /Forbidden/);
  // This update would otherwise reset the replica count to 1.
  writeOverlay(workspace, 'stores', 'overlays/scaled', [smallStores]);
  await assert.rejects(workspace.run('kubectl apply -k stores'), /Forbidden/);

  // The volumes of a test cluster are directories, so only the claims grow.
  const storageClass = await workspace.get('pvc/data-flotilla-0', '.spec.storageClassName');
  await workspace.run(`kubectl patch storageclass ${storageClass} -p '{"allowVolumeExpansion":true}'`);
  writeOverlay(workspace, 'stores', 'overlays/scaled', [smallStores, larger]);
  await workspace.follow('Growing volumes');
  await writeInstallationId(workspace, 'stores');
  await followInterrupted(workspace, 'Recreating the StatefulSet', ownOverlay('stores'));
  await waitForScaler(workspace, 3);
  assert.equal(await workspace.get('pvc', '.items[*].spec.resources.requests.storage'), '100Gi 100Gi 100Gi');
  assert.deepEqual(await incarnations(workspace), before);

  // An overlay without the scaler would set the replica count.
  writeOverlay(workspace, 'unscaled', 'overlays/three-zone', [smallStores, larger]);
  await assert.rejects(workspace.run('kubectl apply -k unscaled'), /Forbidden/);
}

/** The scaler restores the replica count of a deleted StatefulSet, whose pods keep running. */
async function deleteAndApply(workspace: Workspace): Promise<void> {
  const pods = await podIds(workspace);
  await workspace.run('kubectl delete statefulset flotilla --cascade=orphan && kubectl apply -k stores');
  await workspace.run(
    'kubectl wait --for=jsonpath={.status.observedGeneration}=2 --timeout=5m statefulset/flotilla',
  );
  await workspace.run('kubectl rollout status statefulset/flotilla');
  assert.deepEqual(await podIds(workspace), pods);
}

/** A cluster without TLS or the scaler grows to six stores and shrinks again. It then gets the scaler and larger volumes. */
export async function jobs(workspace: Workspace): Promise<void> {
  writeOverlay(workspace, 'stores', 'overlays/three-zone', [smallStores]);
  await workspace.run('kubectl apply -k stores && kubectl rollout status statefulset/flotilla');
  await runJob(workspace, 'first-groups');
  const expectRecords = await writeRecords(workspace, 'jobs');
  await underLoad(workspace, {}, async () => {
    await grow(workspace);
    await shrink(workspace);
    await addScalerAndGrowVolumes(workspace);
    await deleteAndApply(workspace);
  });
  await expectRecords();
}
