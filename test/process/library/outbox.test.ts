// @module-tag release
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, expect, test } from 'vitest';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { SEAT_SERVER, SeatCluster } from '../../support/process/seats.ts';
import { until } from '../../support/process/waits.ts';

afterEach(async () => {
  await endAll();
  removeDirectories();
});

test('the history in SQLite has each change once, through kill -9, new leaders and rebuilds', async () => {
  const preload = `--import=${import.meta.resolve('../../support/process/crash-at-commit.ts')}`;
  const cluster = await SeatCluster.start({ program: () => [preload, ...SEAT_SERVER] });
  const expected: { type: string; seat: string; user: string }[] = [];

  /** Both requests are safe to repeat, so each takes effect exactly once. */
  const change = async (type: 'book' | 'cancel', seat: string): Promise<void> => {
    let attempts = 0;
    await until(
      `an answer for ${seat}`,
      () =>
        cluster
          .fetch(
            cluster.members[attempts++ % 3] as string,
            type === 'book' ? 'PUT' : 'DELETE',
            `/seats/${seat}?user=ada`,
          )
          .then(
            ({ status }) => status === 200 || status === 404,
            () => false,
          ),
      60_000,
    );
    expected.push({ type, seat, user: 'ada' });
  };
  const changeRow = async (row: string): Promise<void> => {
    for (const letter of 'ABCDEF') await change('book', row + letter);
    await change('cancel', `${row}A`);
  };

  for (const moment of ['before', 'after']) {
    writeFileSync(join(cluster.directory, `crash-${moment}`), '');
    await changeRow(moment);
    const crashed = await Promise.race(cluster.members.map((id) => cluster.process(id).exit.then(() => id)));
    expect(await cluster.history()).toEqual(expected);
    await cluster.start(crashed);
  }

  // While the database is locked, the events exist only in the outbox, and each node receives them in a snapshot.
  const db = new DatabaseSync(cluster.historyFile, { timeout: 60_000 });
  db.exec('BEGIN EXCLUSIVE');
  await changeRow('locked');
  for (const id of cluster.members) await cluster.wipe(id);
  db.close();
  expect(await cluster.history()).toEqual(expected);
  await cluster.stop();
}, 360_000);
