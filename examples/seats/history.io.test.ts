import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, test } from 'vitest';
import { storeEvents } from './history.ts';

test('the history skips the late batch of a former leader, and refuses another cluster', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-history-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'history.db');
  const store = (clusterId: string, ...indexes: number[]): void =>
    storeEvents(
      file,
      clusterId,
      indexes.map((index) => ({ index, type: 'book', seat: `${index}F`, user: 'ada' })),
    );

  store('first', 1, 2, 4);
  store('first', 1);
  store('first', 2, 4, 5);
  expect(() => store('recovered', 5, 6)).toThrow('holds the history of another cluster');

  using db = new DatabaseSync(file);
  const rows = db.prepare('SELECT command FROM history').all();
  expect(rows.map(({ command }) => command)).toEqual([1, 2, 4, 5]);
});
