import { afterAll, expect, test } from 'vitest';
import { workingTree } from '../support/process/checkout.ts';
import { removeDirectories } from '../support/process/resources.ts';
import { endAll } from '../support/process/running.ts';
import { recordedReleases } from './releases.ts';
import { collectors } from './surface/collectors.ts';
import { breakingChanges, readSurface } from './surface/surface.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test.each(Object.entries(collectors))(
  'the released surface is intact: %s',
  async (part, { since, collect }) => {
    const current = await collect(workingTree);
    expect.hasAssertions();
    for (const release of recordedReleases(since)) {
      const advice = `Programs written against ${release} would break. Keep a renamed item as a deprecated alias`;
      expect(breakingChanges(readSurface(release, part), current), advice).toEqual([]);
    }
  },
);
