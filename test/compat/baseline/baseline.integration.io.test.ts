import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readManifest, root } from '../../../tools/pack/manifests.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { breaksOf, withoutUpgradeStep } from './breaks.ts';
import { collectSurface } from './collect.ts';
import { readBaseline } from './surface.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('each name in the manual of the previous release exists, or has an upgrade step', async () => {
  const breaks = breaksOf(readBaseline(), await collectSurface());
  const changelog = readFileSync(join(root, 'CHANGELOG.md'), 'utf8');
  const advice =
    'Restore it, or show its names as code in one bullet under "Before you upgrade" in CHANGELOG.md';
  expect(withoutUpgradeStep(breaks, changelog, readManifest(root).version), advice).toEqual([]);
});
