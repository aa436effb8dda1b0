import { AbstractLevel } from 'abstract-level';
import { expect, onTestFinished, test } from 'vitest';
import type { Db } from '../db.ts';
import { FlotillaLevel } from './level.ts';

test('an abstract-level older than version 3 is refused', () => {
  const { prototype } = AbstractLevel;
  const members = Object.getOwnPropertyDescriptors(prototype);
  onTestFinished(() => void Object.defineProperties(prototype, members));
  Reflect.deleteProperty(prototype, 'has');
  expect(() => new FlotillaLevel({} as Db, 'name')).toThrow('npm install abstract-level@3');
});

test('the option snapshots is refused, because it promised more than the default', () => {
  const db = new Promise<Db>(() => {});
  expect(() => new FlotillaLevel(db, 'name', { snapshots: true } as object)).toThrow('no option "snapshots"');
});

test.each([{ errorIfExists: true }, { createIfMissing: false }])(
  '%o is refused, not ignored',
  async (options) => {
    const level = new FlotillaLevel(new Promise<Db>(() => {}), 'name', options);
    await expect(level.open()).rejects.toMatchObject({ cause: { code: 'FLOTILLA_INVALID_ARGUMENT' } });
  },
);
