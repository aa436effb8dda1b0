import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { pause } from '../../../support/process/waits.ts';
import { substitute } from '../manual.ts';
import { ownOverlay, patch, writeInstallationId, writeOverlay } from '../overlays.ts';
import { STORES } from '../stores.ts';
import { eventually, type Workspace } from '../workspace.ts';

/** Checks the admission policies. No pod runs, so these functions take the steps of the scaler. */

const unschedulable = patch('StatefulSet', '/spec/template/spec/nodeSelector', {
  'flotilla.test/node': 'none',
});
const stoppedScaler = patch('Deployment', '/spec/replicas', 0);

/** A new policy takes effect after a delay. */
function expectRefusal(workspace: Workspace, args: string, message: string): Promise<void> {
  return eventually(`a refusal of ${args}`, async () =>
    (await workspace.run(`kubectl ${args} --dry-run=server`).catch(String)).includes(message),
  );
}

async function waitForStatus(workspace: Workspace, field: string, value: number): Promise<void> {
  await workspace.run(
    `kubectl wait --for=jsonpath={.status.${field}}=${value} --timeout=5m statefulset/flotilla`,
  );
}

async function setCount(workspace: Workspace): Promise<void> {
  await workspace.run('kubectl scale statefulset/flotilla --replicas=6');
  await waitForStatus(workspace, 'observedGeneration', 2);
  await waitForStatus(workspace, 'replicas', 6);
}

/** Flux takes over the fields of kubectl's managers, so that its next apply removes those that the overlay lacks. */
async function applyAsFlux(workspace: Workspace): Promise<void> {
  const manager = 'kustomize-controller';
  for (;;) {
    const entries: { manager: string; subresource?: string }[] = JSON.parse(
      await workspace.get('statefulset/flotilla --show-managed-fields', '.metadata.managedFields'),
    );
    const managedFields = entries.filter((entry) => entry.manager !== manager);
    const taken = managedFields.find((entry) => entry.manager.startsWith('kubectl') && !entry.subresource);
    if (taken === undefined) return;
    Object.assign(taken, { manager, operation: 'Apply' });
    workspace.write('managers.json', { metadata: { managedFields } });
    await workspace.run('kubectl patch statefulset/flotilla --patch-file managers.json');
    await workspace.run(
      `kubectl apply --server-side --force-conflicts --field-manager=${manager} -k stores ${STORES}`,
    );
  }
}

async function acceptsEveryManifest(workspace: Workspace): Promise<void> {
  for (const directory of globSync('deploy/{overlays,jobs}/*', { cwd: workspace.directory }))
    assert.match(await workspace.run(`kubectl apply --dry-run=server -k ${directory}`), /created/);
}

async function refusesForcedApplies(workspace: Workspace): Promise<void> {
  await expectRefusal(workspace, 'delete statefulset flotilla', 'would stop all');
  const manifests = (await workspace.run('kubectl kustomize stores')).split('\n---\n');
  const set = manifests.find((each) => each.includes('\nkind: StatefulSet')) ?? '';
  for (const [command, changes, refusal] of [
    ['apply --force', { '  serviceName:': '  replicas: 3\n  serviceName:' }, /uses 6 pods/],
    ['apply --force', { '50Gi': '300Gi' }, /would stop all/],
    ['apply --force', { 'operator: Exists': 'operator: NotIn\n      values: [x]' }, /would stop all/],
    ['replace', {}, /uses 6 pods/],
    ['replace --force', {}, /would stop all/],
  ] as const) {
    workspace.write('set.yaml', substitute(set, changes));
    await assert.rejects(workspace.run(`kubectl ${command} -f set.yaml`), refusal);
  }
}

async function keepsPods(workspace: Workspace): Promise<void> {
  const livePods = () => workspace.get(`pods ${STORES}`, '.items[*].metadata.uid}{..deletionTimestamp');
  const before = await livePods();
  await refusesForcedApplies(workspace);

  await workspace.run('kubectl delete statefulset flotilla --cascade=orphan');
  await expectRefusal(workspace, 'apply -k deploy/base', 'Flotilla uses 6 pods: create');
  await workspace.run('kubectl apply -k stores');
  await waitForStatus(workspace, 'observedGeneration', 1);
  await setCount(workspace);
  await applyAsFlux(workspace);
  assert.equal(await livePods(), before);

  await writeInstallationId(workspace, 'stores');
  await workspace.followUntil('Waiting for the rollout', 'Recreating the StatefulSet', ownOverlay('stores'));
  await applyAsFlux(workspace);
  assert.equal(await livePods(), before);
  await workspace.run('kubectl delete pod flotilla-5 --dry-run=server');
}

async function installsAgain(workspace: Workspace): Promise<void> {
  await workspace.run('kubectl delete rolebinding flotilla-scaler && kubectl delete statefulset flotilla');
  assert.match(await workspace.run('kubectl apply -k stores'), /statefulset.apps\/flotilla created/);
  await workspace.run('kubectl delete -k stores --ignore-not-found');
  // The API server reloads its policies every second.
  await pause(3_000);
  await workspace.run('kubectl apply -k stores && kubectl scale statefulset/flotilla --replicas=6');
}

async function letsOnlyScalerRemovePods(workspace: Workspace): Promise<void> {
  for (const args of [
    'scale statefulset/flotilla --replicas=5',
    'scale statefulset/flotilla --replicas=0',
    `patch statefulset/flotilla -p '{"spec":{"ordinals":{"start":3}}}'`,
    `patch statefulset/flotilla -p '{"spec":{"replicas":null}}'`,
  ])
    await expectRefusal(workspace, args, 'Flotilla uses 6 pods: change');

  const scale = { apiVersion: 'autoscaling/v1', kind: 'Scale', metadata: { name: 'flotilla' } };
  workspace.write('scale.json', { ...scale, spec: { replicas: 7 } });
  const path = `/apis/apps/v1/namespaces/${workspace.namespace}/statefulsets/flotilla/scale`;
  const asAutoscaler = '--as=system:serviceaccount:kube-system:horizontal-pod-autoscaler';
  await assert.rejects(
    workspace.run(`kubectl replace --raw ${path} -f scale.json ${asAutoscaler}`),
    /Flotilla uses 6 pods: change/,
  );

  const asScaler = `--as=system:serviceaccount:${workspace.namespace}:flotilla-scaler`;
  await workspace.run(`kubectl scale statefulset/flotilla --replicas=5 ${asScaler}`);
  await assert.rejects(
    workspace.run(`kubectl rollout restart statefulset/flotilla ${asScaler}`),
    /forbidden/,
  );
  await workspace.run('kubectl delete deployment,rolebinding flotilla-scaler');
  await workspace.run('kubectl scale statefulset/flotilla --replicas=0');
}

export async function policies(workspace: Workspace): Promise<void> {
  await acceptsEveryManifest(workspace);
  writeOverlay(workspace, 'stores', 'overlays/scaled', [unschedulable, stoppedScaler]);
  await workspace.run('kubectl apply -k stores');
  await workspace.run(`kubectl patch configmap flotilla-scaler -p '{"data":{"minReplicas":"6"}}'`);
  await setCount(workspace);
  await keepsPods(workspace);
  await installsAgain(workspace);
  await letsOnlyScalerRemovePods(workspace);
}
