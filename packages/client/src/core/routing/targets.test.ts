import type { GroupRecord } from '@flotilla/wire';
import { ReadLevel } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { Links } from '../connection/links.ts';
import { Group } from './group.ts';
import { chooseTarget } from './targets.ts';

const roundTripsMs: Record<string, number> = { s1: 200, s2: 1, s3: 80 };

/** The stores from which three clients without a region read. */
function chosenStores(regions: Record<string, string>): unknown[] {
  const links = {
    of: (storeId: string) => ({
      storeId,
      isOpen: true,
      readiness: () => 'open',
      roundTripMs: roundTripsMs[storeId],
    }),
    regionOf: (storeId: string) => regions[storeId],
  } as unknown as Links;
  const replicas = Object.keys(roundTripsMs).map((storeId) => ({ storeId }));
  return [0, 1, 2].map((cursor) => {
    const group = new Group({ gid: 1, incarnation: 1, replicas } as unknown as GroupRecord, cursor);
    const choice = chooseTarget(group.readLane(ReadLevel.stale, 5_000), links, undefined, 0);
    return 'link' in choice ? choice.link.storeId : choice;
  });
}

test('clients without a region read from the nearest of several regions', () => {
  expect(chosenStores({ s1: 'ap', s2: 'eu', s3: 'us' })).toEqual(['s2', 's2', 's2']);
});

test('the replicas of one region share the reads', () => {
  expect(chosenStores({ s1: 'eu', s2: 'eu', s3: 'eu' })).toEqual(['s1', 's2', 's3']);
});
