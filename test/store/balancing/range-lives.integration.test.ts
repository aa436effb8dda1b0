// @module-tag release
import { Prng } from '@flotilla/base';
import { expect, test } from 'vitest';
import { imbalanceOf, RangeLife } from '../../support/store/range-life.ts';

const series = (prefix: string, first: number, length: number): string[] =>
  Array.from({ length }, (_, at) => `${prefix}${1e6 + first + at}`);

test('a busy queue with a constant backlog creates no shard', () => {
  const life = new RangeLife({ isSaturated: true });
  const backlog = 400;
  life.step(0, series('q/', 0, backlog), [], 'job');
  for (let head = 0; head < 4_800; head += 20)
    life.step(250, series('q/', backlog + head, 20), series('q/', head, 20), 'job');
  expect(life.cluster.admin('status', { after: '' })).toMatchObject({
    shardCount: 1,
    unsplit: [{ reason: 'ascending-keys' }],
  });
});

test('a log with TTLs fills its ranges, and moves only their small ends', () => {
  const life = new RangeLife();
  const worst: number[] = [];
  for (let second = 0; second < 560; second++) {
    life.putWithTtl(`log/${1e6 + second}`, 330_000);
    life.step(1_000, []);
    if (second > 330) worst.push(imbalanceOf(life.sizes));
  }
  expect(life.cluster.config.shards.length).toBeLessThan(23);
  expect(life.movedPerWritten).toBeLessThan(0.4);
  expect(Math.max(...worst)).toBeLessThan(1.3);
  life.cluster.run(330_000);
  expect(life.settle()).toBe(0);
});

test('the groups are even after an import, and again after half of it is deleted', () => {
  const life = new RangeLife();
  const random = new Prng(1);
  const keys = Array.from({ length: 600 }, () => `import/${1e6 + random.below(9e6)}`);
  for (let at = 0; at < keys.length; at += 10) life.step(2_000, keys.slice(at, at + 10));
  expect(life.settle()).toBe(0);
  expect(imbalanceOf(life.sizes)).toBeLessThan(1.3);
  const ownerOf = (key: string) => life.cluster.config.shards[life.shardOf(key)]?.owner;
  life.step(
    1_000,
    [],
    keys.filter((key) => ownerOf(key) === 1 || key < 'import/3'),
  );
  expect(imbalanceOf(life.sizes)).toBeGreaterThan(1.4);
  expect(life.settle()).toBe(0);
  expect(imbalanceOf(life.sizes)).toBeLessThan(1.3);
  expect(life.movedPerWritten).toBeLessThan(1);
});

test('tenants with a skewed load end even by load and by size', () => {
  const life = new RangeLife();
  const random = new Prng(2);
  const tenants = Array.from({ length: 30 }, (_, at) => `tenant/${100 + ((7 * at) % 30)}/`);
  for (let record = 0; record < 20; record++)
    life.step(
      4_000,
      tenants.map((tenant) => `${tenant}${random.below(1e6)}`),
    );
  const hot = tenants.flatMap((tenant, rank) => series(`${tenant}hot/`, 0, Math.round(24 / (rank + 2))));
  const serve = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) life.step(1_000, hot, [], '');
  };
  const loads = (): number[] =>
    life.sumByGroup((shard) => hot.filter((key) => life.shardOf(key) === shard).length);
  const written = life.movedBytes / life.movedPerWritten;
  serve(700);
  const { number } = life.cluster.config;
  serve(120);
  expect(life.cluster.config.number).toBe(number);
  expect(imbalanceOf(loads())).toBeLessThan(1.3);
  expect(imbalanceOf(life.sizes)).toBeLessThan(1.3);
  expect(life.movedBytes / written).toBeLessThan(1);
});
