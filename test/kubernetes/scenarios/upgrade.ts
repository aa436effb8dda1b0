import assert from 'node:assert/strict';
import { readManifest, root } from '../../../tools/pack/manifests.ts';
import { describeRelease, recordedReleases } from '../../compat/releases.ts';
import { underLoad } from '../load.ts';
import { smallStores, writeOverlay } from '../overlays.ts';
import { writeRecords } from '../records.ts';
import { expectSpread, flotilla, waitForScaler } from '../stores.ts';
import type { Workspace } from '../workspace.ts';

const release = recordedReleases().at(-1) as string;
export const releaseCommit: string = describeRelease(release).commit;

async function expectVersion(workspace: Workspace, expected: string): Promise<void> {
  const { stores } = await expectSpread(workspace, 3);
  assert.deepEqual(
    stores.map(({ version }) => version),
    [expected, expected, expected],
  );
}

/** Installs the latest release, and applies the same overlay to the current manifests. The client remains that of the release. */
export async function upgrade(workspace: Workspace): Promise<void> {
  await workspace.run(`mv deploy next && git -C "$ROOT" archive ${releaseCommit} deploy | tar -x`, {
    ROOT: root,
  });
  writeOverlay(workspace, 'production', 'overlays/scaled', [smallStores]);
  await workspace.run('kubectl apply -k production');
  await waitForScaler(workspace, 3);
  await expectVersion(workspace, release);
  const expectRecords = await writeRecords(workspace, 'upgrade');

  await underLoad(workspace, { version: release }, async () => {
    // The manual gives this replacement for an overlay that `kubernetes init` did not write.
    await workspace.follow('Upgrading', {
      'flotilla kubernetes upgrade production': 'rm -r deploy && mv next deploy',
    });
    await flotilla(workspace, 'upgrade finalize');
  });
  await expectVersion(workspace, readManifest(root).version);
  await expectRecords();
  await flotilla(workspace, 'verify');
}
