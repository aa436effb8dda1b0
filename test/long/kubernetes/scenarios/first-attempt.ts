import assert from 'node:assert/strict';
import { input } from '../inputs.ts';
import { followInterrupted } from '../interruptions.ts';
import { codeBlock } from '../manual.ts';
import { applyLabelledNamespace } from '../namespace.ts';
import { expectSpread, flotilla, podIds, waitForScaler } from '../stores.ts';
import { Workspace } from '../workspace.ts';
import { restoreDeletedKeys } from './backups.ts';
import { FIRST_KEY, INSTALL_SCRIPT, initValues } from './install.ts';

const START_AGAIN = 'If the installation does not finish';
const LAST_STEP = 'Waiting for the Deployments';
const RECREATE = 'Recreating the StatefulSet';
const GUARDED = [
  START_AGAIN,
  'Uninstalling',
  'Deleting the data',
  'Adding a user',
  'Rotating a token',
  'Revoking the old token',
  'Tiered storage',
  'Upgrading',
  RECREATE,
];
const OVERLAY = 'production/kustomization.yaml';
const CLUSTER_WIDE =
  'validatingadmissionpolicies,validatingadmissionpolicybindings,clusterroles,clusterrolebindings';

/** While no store has a node, no other pod but the scaler takes one. */
async function expectPendingStores(workspace: Workspace): Promise<void> {
  await workspace.run('kubectl wait --for=create --timeout=5m pod/flotilla-2');
  assert.equal(
    await workspace.get("pods -l 'app.kubernetes.io/component!=scaler'", '.items[*].spec.nodeName'),
    '',
  );
}

async function installWithMistakes(workspace: Workspace): Promise<void> {
  const mistakes = '--stores 4 --cpu 999 --memory 1280Mi --storage-class absent --image-pull-secret registry';
  const values = { 'registry.example/flotilla': `${input('FLOTILLA_KUBERNETES_IMAGE')} ${mistakes}` };
  await workspace.follow('Installing', values);
  await workspace.followUntil(LAST_STEP, 'Installing', {}, INSTALL_SCRIPT);
  workspace.write('docker.json', { auths: {} });
  await workspace.follow('Private registries', { '$HOME/.docker/config.json': 'docker.json' });
  await expectPendingStores(workspace);

  workspace.edit(OVERLAY, { '"999"': '"200m"' });
  await workspace.followUntil(LAST_STEP, START_AGAIN);
  await expectPendingStores(workspace);

  workspace.edit(OVERLAY, {
    'storageClassName: "absent"': '',
    'flotilla/stores: "4"': 'flotilla/stores: "3"',
  });
  await workspace.follow(START_AGAIN);
  await workspace.follow('Installing', {}, FIRST_KEY);
  assert.doesNotMatch(await workspace.get('pvc', '.items[*].metadata.name'), /flotilla-3/);
  await assert.rejects(workspace.follow(START_AGAIN), /^\S+: the cluster has started/m);
}

/** A user names the second namespace, but is in the first directory, or in another one that was written for that namespace. */
async function expectMismatchRefused(first: Workspace, second: Workspace): Promise<void> {
  await first.run(
    'flotilla kubernetes init foreign --namespace second --image flotilla --backup s3://backups/foreign',
  );
  for (const heading of GUARDED)
    for (const directory of ['production', 'foreign'])
      await assert.rejects(
        first.follow(heading, { shop: 'second', production: directory }),
        new RegExp(
          `^\\S+: cannot confirm that ${directory} is the installation in the namespace second`,
          'm',
        ),
      );
  // The namespace could hold an installation that has no secrets.
  await first.run(
    'flotilla kubernetes init unapplied --namespace default --image flotilla --backup s3://backups/unapplied',
  );
  for (const heading of GUARDED)
    await assert.rejects(
      first.follow(heading, { shop: 'default', production: 'unapplied' }),
      /^\S+: cannot confirm/m,
    );
  // These secrets belong to the second installation, but the overlay does not.
  await first.run(
    `cp -r production mixed && rm -r mixed/secrets && cp -r ${second.directory}/production/secrets mixed`,
  );
  for (const heading of [START_AGAIN, 'Uninstalling'])
    await assert.rejects(
      first.follow(heading, { shop: 'second', production: 'mixed' }),
      /^\S+: the overlay in mixed does not have the namespace second/m,
    );
  await assert.rejects(
    first.follow(RECREATE, { shop: 'second', production: 'mixed' }),
    /but mixed\/installation-id names/,
  );
}

/** The second run finds its secret, and a rollout in which a store is not ready. */
async function startTiering(workspace: Workspace): Promise<void> {
  const component = '- deploy/components/tiering';
  workspace.write('tiering.env', 'AWS_REGION=north\n');
  await assert.rejects(workspace.follow('Tiered storage'), /add deploy\/components\/tiering/);
  workspace.edit(OVERLAY, { [`# ${component}`]: component });
  for (let run = 0; run < 2; run++) await workspace.followUntil('Waiting for the rollout', 'Tiered storage');
  workspace.write('tiering.env', 'AWS_REGION=south\n');
  await assert.rejects(workspace.follow('Tiered storage'), /already exists with other contents/);
  workspace.edit(OVERLAY, { [component]: '' });
  await workspace.run('kubectl delete secret flotilla-tiering');
}

/** Neither uninstalling nor starting again deletes a volume. */
async function addAndRemoveInstallation(first: Workspace): Promise<void> {
  const second = await Workspace.create('second');
  second.exported = first.exported;
  await second.follow('Installing', initValues());
  await second.follow('Installing', {}, INSTALL_SCRIPT);
  await waitForScaler(second, 3);
  await flotilla(second, 'put kept 1');
  await expectMismatchRefused(first, second);
  await assert.rejects(second.follow('Deleting the data'), /^\S+: the cluster is still installed/m);
  await startTiering(second);
  await followInterrupted(second, 'Uninstalling');
  assert.equal(await second.run('kubectl get all --output=name'), '');

  await second.followUntil(LAST_STEP, START_AGAIN);
  await waitForScaler(second, 3);
  assert.equal(await flotilla(second, 'get kept'), '1');

  await first.follow('Uninstalling', { 'shop production': 'second foreign --other-secrets' });
  // An interrupted run has deleted the claims and one of the secrets.
  await second.run('kubectl delete pvc --all && kubectl delete secret flotilla-app');
  await assert.rejects(
    first.follow('Deleting the data', { shop: 'second', production: 'foreign' }),
    /cannot confirm/,
  );
  await second.follow('Deleting the data');
  assert.equal(await second.run('kubectl get all,secrets,persistentvolumeclaims --output=name'), '');
  assert.doesNotMatch(await second.run(`kubectl get ${CLUSTER_WIDE} --output=name`), /\.second$/m);
  await second.run('kubectl get namespace second');
  await second.deleteNamespace();
}

/** A user installs into the namespace of an application with a wrong size and storage class, and corrects both. */
export async function firstAttempt(workspace: Workspace): Promise<void> {
  const expectNamespace = await applyLabelledNamespace(workspace);
  await installWithMistakes(workspace);
  workspace.write(
    'web.yaml',
    codeBlock('Connecting an application', 'yaml').replace('shop', workspace.namespace),
  );
  await workspace.run('kubectl create --dry-run=server -f web.yaml');

  const pods = await podIds(workspace);
  await addAndRemoveInstallation(workspace);
  // This fails if an object is missing or differs.
  await workspace.run('kubectl diff -k production');
  await assert.rejects(
    workspace.run('kubectl scale statefulset/flotilla --replicas=1 --dry-run=server'),
    /Flotilla uses 3 pods/,
  );
  await workspace.run(
    `kubectl auth can-i get nodes --as=system:serviceaccount:${workspace.namespace}:flotilla`,
  );

  await restoreDeletedKeys(workspace);
  await workspace.follow(RECREATE);
  assert.deepEqual(await podIds(workspace), pods);
  await expectSpread(workspace, 3);
  await expectNamespace();
}
