import assert from 'node:assert/strict';
import { join } from 'node:path';
import { revertToVersion060 } from '../../../../tools/deploy/guide.ts';
import { readManifest, root } from '../../../../tools/pack/manifests.ts';
import { describeRelease } from '../../../compat/releases.ts';
import { PREVIOUS_RELEASE } from '../../../compat/upgrade/origins.ts';
import { input } from '../inputs.ts';
import { followInterrupted } from '../interruptions.ts';
import { asApp, underLoad } from '../load.ts';
import { applyLabelledNamespace } from '../namespace.ts';
import { ownOverlay, smallStores, writeInstallationId, writeOverlay } from '../overlays.ts';
import { writeRecords } from '../records.ts';
import { expectSpread, flotilla, incarnations, podIds, waitForScaler } from '../stores.ts';
import type { Workspace } from '../workspace.ts';
import { FIRST_KEY } from './install.ts';

/** The release that each scenario installs first. */
const RELEASES = { upgrade: PREVIOUS_RELEASE, 'upgrade-init': '0.6.0' } as const;

/** The commits whose images these scenarios need. */
export function releaseCommits(scenarios: readonly string[]): string[] {
  return Object.entries(RELEASES)
    .filter(([scenario]) => scenarios.includes(scenario))
    .map(([, release]) => describeRelease(release).commit);
}

async function expectVersion(workspace: Workspace, expected: string): Promise<void> {
  const { stores } = await expectSpread(workspace, 3);
  assert.deepEqual(
    stores.map(({ version }) => version),
    [expected, expected, expected],
  );
}

/** Installs the previous release, and applies the same overlay to the current manifests. The client remains that of the release. */
export async function upgrade(workspace: Workspace): Promise<void> {
  const release = RELEASES.upgrade;
  const { commit } = describeRelease(release);
  await workspace.run(`mv deploy next && git -C "$ROOT" archive ${commit} deploy | tar -x`, {
    ROOT: root,
  });
  writeOverlay(workspace, 'production', 'overlays/scaled', [smallStores]);
  await workspace.run('kubectl apply -k production');
  await writeInstallationId(workspace, 'production');
  await waitForScaler(workspace, 3);
  await expectVersion(workspace, release);
  const expectRecords = await writeRecords(workspace, 'upgrade');

  await underLoad(workspace, { version: release }, async () => {
    // The manual gives this replacement for an overlay that `kubernetes init` did not write.
    const values = {
      'flotilla kubernetes upgrade production': 'rm -r deploy && cp -r next deploy',
      ...ownOverlay('production'),
    };
    await workspace.followUntil('Waiting for the rollout', 'Upgrading', values);
    await workspace.follow('Upgrading', values);
    await flotilla(workspace, 'upgrade finalize');
  });
  await expectVersion(workspace, readManifest(root).version);
  await expectRecords();
  await flotilla(workspace, 'verify');
}

/** A rollout is refused. The stores are then replaced together, and keep their volumes. */
async function migrate(workspace: Workspace): Promise<void> {
  const generations = (): Promise<string> =>
    workspace.get('statefulsets,deployments', '.items[*].metadata.generation');
  const [pods, specs, stores] = [await podIds(workspace), await generations(), await incarnations(workspace)];
  await assert.rejects(
    workspace.follow('Upgrading'),
    /^upgrade.sh: the cluster has format 5.*--all-at-once/m,
  );
  assert.deepEqual([await podIds(workspace), await generations()], [pods, specs]);

  await followInterrupted(workspace, 'Migrating');
  const replaced = await podIds(workspace);
  assert.equal(new Set([...pods, ...replaced]).size, 6);
  await workspace.follow('Migrating');
  assert.deepEqual([await podIds(workspace), await incarnations(workspace)], [replaced, stores]);
}

/** Migrates an installation as `kubernetes init` of 0.6.0 wrote it, and then gives it its own cluster-wide objects. */
export async function upgradeInit(workspace: Workspace): Promise<void> {
  const release = RELEASES['upgrade-init'];
  const { commit } = describeRelease(release);
  await workspace.follow('Installing');
  revertToVersion060(join(workspace.directory, 'production'), workspace.namespace);
  workspace.edit('production/kustomization.yaml', {
    'registry.example/flotilla': input('FLOTILLA_KUBERNETES_IMAGE'),
  });
  await workspace.run(
    `rm -r production/deploy && git -C "$ROOT" archive ${commit} deploy | tar -x -C production`,
    {
      ROOT: root,
    },
  );
  // That release has no scripts.
  await workspace.run('kubectl apply -k production/secrets && kubectl apply -k production');
  // The scaler of 0.6.0 would wait forever if the cluster has started at format 1.
  await workspace.run(
    'kubectl wait --for=jsonpath={.status.readyReplicas}=3 --timeout=5m statefulset/flotilla',
  );
  await flotilla(workspace, 'upgrade finalize');
  await workspace.run('kubectl rollout status deployment');
  await workspace.follow('Installing', {}, FIRST_KEY);
  const expectNamespace = await applyLabelledNamespace(workspace);
  await expectVersion(workspace, release);
  const expectRecords = await writeRecords(workspace, 'upgrade');
  const objects = (): Promise<string> =>
    workspace.run('kubectl create -k production --dry-run=client --output=name');
  const before = await objects();

  await migrate(workspace);

  await underLoad(workspace, asApp, async () => {
    await workspace.follow('Renewing certificates');
    // A tool that prunes would delete any object that has left the overlay.
    assert.equal(await objects(), before);
    await assert.rejects(workspace.follow('Uninstalling'), /^uninstall.sh: the overlay shares objects/m);
    const pods = await podIds(workspace);
    await workspace.follow('Directories of version 0.6.0');
    await workspace.run('kubectl rollout status statefulset/flotilla');
    assert.deepEqual(await podIds(workspace), pods);
  });
  await expectVersion(workspace, readManifest(root).version);
  await expectRecords();
  await flotilla(workspace, 'verify');
  await expectNamespace();

  await workspace.follow('Uninstalling');
  await workspace.follow('Deleting the data');
  await workspace.run(
    'kubectl get clusterrole/flotilla-node-reader validatingadmissionpolicy/flotilla-delete',
  );
  await expectNamespace();
}
