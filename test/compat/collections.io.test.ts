import { DuplicateError } from '@flotilla/client';
import * as testkit from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { withClient } from '../store/client/fixture.ts';
import {
  addVisit,
  COLLECTIONS_SINCE,
  type RecordedCollections,
  TENANT,
  USERS,
  usersOf,
  VALUES,
  valuesOf,
  writeCollections,
} from './fixture/collections.ts';
import { readExpected } from './recorded-files.ts';
import { recordedReleases } from './releases.ts';

const CURRENT = 'this client';

test.each([CURRENT, ...recordedReleases(COLLECTIONS_SINCE)])(
  'the collections of %s keep their entries and cursors, and their build and migration continue',
  async (release) => {
    const { records, cursor } =
      release === CURRENT
        ? await writeCollections(testkit)
        : readExpected<RecordedCollections>(release, 'collections');
    await withClient(async (db) => {
      await db.putMany(records);
      const [values, users, tenant] = [valuesOf(db), usersOf(db), TENANT];
      const { items } = await values.list('byValue', { tenant }, { cursor });
      expect(items.map(({ value }) => value)).toEqual(VALUES.slice(2));
      await expect(values.insert({ tenant, kind: 'other', at: 0, value: 17 })).rejects.toThrow(
        DuplicateError,
      );
      // A delete finds an entry only if this client encodes its value as the release did.
      for (const at of VALUES.keys()) expect(await values.delete({ tenant, kind: 'k', at: -at })).toBe(true);
      expect(await values.count('byValue', { tenant })).toBe(0);

      for (const { records: read } of [await users.buildIndexes(), await users.migrate('visit', addVisit)])
        expect(read > 0 && read < USERS).toBe(true);
      expect(await users.count('byPlan', { plan: 'free', visits: 1 })).toBe(USERS);
      expect(await users.count('byPlan', {})).toBe(USERS);
    });
  },
);
