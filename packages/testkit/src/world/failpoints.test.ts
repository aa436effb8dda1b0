import { Prng } from '@flotilla/base';
import { type Failpoint, failpointDescriptions, noFailpoints } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { drawFailpoints, SimFailpoints } from './failpoints.ts';

const points = Object.keys(failpointDescriptions) as Failpoint[];

test('every failpoint has a unique description, and none fires in production', () => {
  expect(new Set(Object.values(failpointDescriptions)).size).toBe(points.length);
  for (const point of points) expect(noFailpoints.take(point)).toBe(false);
});

test('each seed enables about a quarter of the failpoints, with probabilities of 1 to 10%', () => {
  const counts = new Map<string, number>();
  for (let seed = 0; seed < 400; seed++) {
    const open = drawFailpoints(new Prng(seed));
    expect(drawFailpoints(new Prng(seed))).toEqual(open);
    for (const [point, chance] of Object.entries(open)) {
      counts.set(point, (counts.get(point) ?? 0) + 1);
      expect(chance).toBeGreaterThanOrEqual(0.01);
      expect(chance).toBeLessThanOrEqual(0.1);
    }
  }
  for (const point of points) {
    expect(counts.get(point), point).toBeGreaterThan(60);
    expect(counts.get(point), point).toBeLessThan(140);
  }
});

test('only enabled failpoints fire, at the configured rate, and they are counted', () => {
  const failpoints = new SimFailpoints(new Prng(1));
  const ofStore = failpoints.of('s1');
  const taken = (): number => {
    let count = 0;
    for (let round = 0; round < 10_000; round++) if (ofStore.take('inbox-full')) count++;
    return count;
  };
  expect(taken()).toBe(0);
  failpoints.open({ 'inbox-full': 0.05 });
  const count = taken();
  expect(count).toBeGreaterThan(400);
  expect(count).toBeLessThan(600);
  expect(ofStore.take('frame-waits')).toBe(false);
  expect([...failpoints.taken]).toEqual([['inbox-full', count]]);
  failpoints.rest();
  expect(taken()).toBe(0);
});

test('the failpoints of different processes are independent', () => {
  const course = (disturbed: boolean): boolean[] => {
    const failpoints = new SimFailpoints(new Prng(7));
    failpoints.open({ 'inbox-full': 0.5 });
    const [one, other] = [failpoints.of('s1'), failpoints.of('s2')];
    return Array.from({ length: 50 }, () => {
      if (disturbed) other.take('inbox-full');
      return one.take('inbox-full');
    });
  };
  expect(course(true)).toEqual(course(false));
});
