import { must } from '@flotilla/base';
import { ReadLevel } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Harness } from '../../testing/harness.ts';
import { Group } from './group.ts';
import { chooseTarget } from './targets.ts';

const roundTripsMs: Record<string, number> = { s1: 200, s2: 1, s3: 80 };

/** The stores from which three clients without a region read. */
function chosenStores(regions: Record<string, string>): unknown[] {
  const { core, cluster, time } = new Harness({ groups: [1] }).connect();
  const { links } = core;
  // Asking for the readiness of a link dials it.
  for (const link of links.all()) link.readiness(time.monoMs());
  time.advance(50);
  for (const [storeId, ms] of Object.entries(roundTripsMs))
    must(links.of(storeId), 'a link').roundTripMs = ms;
  const config = cluster.config();
  links.take({
    ...config,
    stores: config.stores.map((store) => ({ ...store, region: must(regions[store.storeId], 'a region') })),
  });
  return [0, 1, 2].map((cursor) => {
    const group = new Group(must(config.groups[0], 'group 1'), cursor);
    const choice = chooseTarget(
      group.readLane(ReadLevel.stale, 5_000, false),
      links,
      undefined,
      time.monoMs(),
    );
    return 'link' in choice ? choice.link.storeId : choice;
  });
}

test('clients without a region read from the nearest of several regions', () => {
  expect(chosenStores({ s1: 'ap', s2: 'eu', s3: 'us' })).toEqual(['s2', 's2', 's2']);
});

test('the replicas of one region share the reads', () => {
  expect(chosenStores({ s1: 'eu', s2: 'eu', s3: 'eu' })).toEqual(['s1', 's2', 's3']);
});
