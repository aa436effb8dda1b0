import { must } from '@flotilla/base';
import type { Db, SavedRecord } from '@flotilla/client';
import { reservedKeyOf } from '@flotilla/client/internal/part-layout';
import { KeyvFlotilla } from '@flotilla/client/keyv';
import { describe, expect, test } from 'vitest';
import {
  IncompleteValues,
  withImportLeases,
  withoutUnownedParts,
} from '../../../../packages/cli/src/data/transfer/large-values.ts';
import { reconcile } from '../../../../packages/cli/src/recovery/restore/reconcile.ts';
import { adapters, digest, intercept, large, openLevel, type Subject, withScene } from './fixture.ts';

const [OLD, NEW] = [large('old'), large('new')];

/** Stores a large value, and returns its reference, its owner record and its two parts. */
async function saved(db: Db, subject: Subject): Promise<SavedRecord[]> {
  await subject.set('key', OLD);
  return Array.fromAsync(db.scan(), ({ keyBytes, value }) => ({ key: keyBytes, value, expiresAt: 0 }));
}

/** `meanwhile` runs after the restore has scanned the cluster. */
function restore(db: Db, records: SavedRecord[], meanwhile: () => Promise<unknown>): Promise<void> {
  async function* batches(): AsyncGenerator<SavedRecord[]> {
    await meanwhile();
    yield records;
  }
  return reconcile(db, batches(), {
    prefix: new Uint8Array(),
    overwrite: false,
    deleteExtra: true,
    plan: false,
    signal: new AbortController().signal,
    report: () => undefined,
  });
}

describe.each(adapters)('%s', (_, open) => {
  test.each(['0123', '1230', '3210', '2031'])('keeps a value that is loaded in the order %s', (order) =>
    withScene(async ({ db, fireTimers }) => {
      const subject = await open(db);
      const records = await saved(db, subject);
      await subject.delete('key');
      const incomplete = new IncompleteValues();
      for (const at of order) {
        const { key, value } = records[Number(at)] as SavedRecord;
        incomplete.add(key, value, 0);
        await withImportLeases(db).put(key, value);
        await subject.set('other', '');
        await fireTimers();
      }
      expect(digest(await subject.get('key'))).toBe(digest(OLD));
      expect(incomplete.describe()).toBeUndefined();
    }),
  );

  test.each([1, 2, 3, 4])('keeps the parts that are loaded before write %i of a collection', (step) =>
    withScene(async ({ db, fireTimers }) => {
      const subject = await open(db);
      const [reference, ...others] = (await saved(db, subject)) as [SavedRecord, ...SavedRecord[]];
      const target = withImportLeases(db);
      await subject.delete('key');
      intercept(db, 'atomic', step, async (send) => {
        for (const { key, value } of others) await target.put(key, value);
        return send();
      });
      await fireTimers();
      await target.put(reference.key, reference.value);
      expect(digest(await subject.get('key'))).toBe(digest(OLD));
    }),
  );

  test('restores the parts that are collected after the scan of a restore', () =>
    withScene(async ({ db, fireTimers }) => {
      const subject = await open(db);
      const records = await saved(db, subject);
      await subject.delete('key');
      await restore(db, records, fireTimers);
      expect(digest(await subject.get('key'))).toBe(digest(OLD));
    }));

  test('keeps the parts of an upload that commits after a restore has deleted the extra keys', () =>
    withScene(async ({ db }) => {
      const subject = await open(db);
      intercept(db, 'atomic', 4, (send) => restore(db, [], async () => {}).then(send));
      await subject.set('key', NEW);
      expect(digest(await subject.get('key'))).toBe(digest(NEW));
    }));

  test('does not return a reference that was copied alone', () =>
    withScene(async ({ db }) => {
      const [{ key, value }] = (await saved(db, await open(db))) as [SavedRecord];
      const copy = db.namespace('copy/');
      await copy.put(key, value);
      await expect((await open(copy)).get('key')).rejects.toMatchObject({ code: 'FLOTILLA_MISSING_PARTS' });
    }));
});

test.each([
  [5_000, undefined],
  [60_000, expect.stringContaining('parts')],
])('a value that lacks parts counts as expired only near its expiry (%i ms)', (ttl, report) =>
  withScene(async ({ db }) => {
    await new KeyvFlotilla(db).set('key', OLD, ttl);
    const { keyBytes, value } = must(await db.get('keyv//key'), 'a reference');
    const [copy, incomplete] = [db.namespace('copy/'), new IncompleteValues()];
    incomplete.add(keyBytes, value, Date.now() + ttl);
    await withImportLeases(copy).put(keyBytes, value, { ttl });
    expect(incomplete.describe()).toEqual(report);
    expect(await new KeyvFlotilla(copy).get('key').catch(({ message }) => message)).toEqual(report);
  }),
);

test('Level does not return a reference that was copied into a sublevel', () =>
  withScene(async ({ db }) => {
    const [{ value }] = (await saved(db, await openLevel(db))) as [SavedRecord];
    const copy = db.namespace('copy/');
    await copy.put('level/a/!sub!key', value);
    await expect((await openLevel(copy)).get('!sub!key')).rejects.toMatchObject({
      code: 'FLOTILLA_MISSING_PARTS',
    });
  }));

test('a dump omits the parts of an upload that starts after it has passed the owner records', () =>
  withScene(async ({ db }) => {
    const level = await openLevel(db);
    const before = await saved(db, level);
    await level.set('during', NEW);
    const isPart = (key: Uint8Array): boolean => reservedKeyOf(key)?.kind === 'part';
    const parts = (await Array.fromAsync(db.keys(), ({ keyBytes }) => keyBytes)).filter(isPart);
    const expected = before.map(({ key }) => key);
    expect(parts).toHaveLength(4);
    expect([...expected.slice(0, 2), ...parts].filter(withoutUnownedParts())).toEqual(expected);
  }));
