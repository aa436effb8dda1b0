import { expect, test } from 'vitest';
import { forecast, type Observation } from './forecast.ts';
import { Prng } from './prng.ts';

// All histories here are synthetic.

function history(hours: number, at: (hour: number) => number): Observation[] {
  return Array.from({ length: hours }, (_, hour) => ({ hour, value: at(hour) }));
}

const wave = (hour: number): number => Math.sin((2 * Math.PI * (hour % 24)) / 24);

test.each([
  [2, undefined, undefined],
  [3, 'recent-hours', undefined],
  [24, 'recent-hours', undefined],
  [25, 'same-as-yesterday', undefined],
  [71, 'same-as-yesterday', undefined],
  [72, 'trend-and-season', 1],
  [672, 'trend-and-season', 7],
])('%i hours of a rising rate use %s, with %s held-out days', (hours, method, days) => {
  const result = forecast(
    history(hours, (hour) => 100 + hour),
    'rate',
  );
  expect([result?.method, result?.errors?.days]).toEqual([method, days]);
});

test.each([3, 30, 100])('a steadily growing size is extrapolated from %i hours', (hours) => {
  expect(
    forecast(
      history(hours, (hour) => 5 * hour),
      'size',
    )?.at(1_000),
  ).toBeCloseTo(5_000);
});

test('the errors are those of days that the models have not seen, and a tie goes to the simpler one', () => {
  const result = forecast(
    history(72, (hour) => (hour < 48 ? 10 : 17)),
    'rate',
  );
  expect(result).toMatchObject({
    method: 'same-as-yesterday',
    errors: { trendAndSeason: 7, sameAsYesterday: 7 },
  });
});

test('a noisy rate with trend, season and gaps is predicted a month ahead', () => {
  const random = new Prng(1);
  const truth = (hour: number): number => (1_000 + hour) * (1 + wave(hour) / 2);
  const noisy = history(660, (hour) => truth(hour) * (0.95 + random.below(101) / 1_000));
  const result = forecast(
    noisy.filter(({ hour }) => hour % 50 !== 7),
    'rate',
  );
  expect(result?.method).toBe('trend-and-season');
  for (let hour = 1_380; hour < 1_404; hour++)
    expect(Math.abs((result?.at(hour) ?? 0) / truth(hour) - 1)).toBeLessThan(0.15);
});

test('hours in which nothing was observed count neither as history nor as held-out days', () => {
  const rising = history(300, (hour) => 100 + hour);
  const sparse = forecast([...rising.slice(0, 1), ...rising.slice(-2)], 'rate');
  expect([sparse?.method, sparse?.errors, sparse?.at(400)]).toEqual(['recent-hours', undefined, 398]);
  const interrupted = forecast([...rising.slice(0, 100), ...rising.slice(-24)], 'rate');
  expect(interrupted?.errors?.days).toBe(1);
});

test('a gap before a held-out day does not reveal that day to the models', () => {
  const step = history(120, (hour) => (hour < 48 ? 10 : 17));
  const result = forecast([...step.slice(0, 48), ...step.slice(-24)], 'size');
  expect(result?.errors).toEqual({ days: 1, trendAndSeason: 7, sameAsYesterday: 7 });
});

test('a daily peak that the store missed yesterday is still expected', () => {
  const load = (hour: number): number => (hour % 24 >= 9 && hour % 24 < 17 ? 900 : 100);
  const observed = history(240, load).filter(({ hour }) => hour < 224 || hour > 234);
  expect(forecast(observed, 'rate')?.at(252)).toBeCloseTo(900);
});

test('one import is not a trend', () => {
  const size = (hour: number): number => hour + 20 * wave(hour) + (hour > 250 ? 50_000 : 0);
  expect(forecast(history(336, size), 'size')?.at(2_000)).toBeCloseTo(size(2_000));
});

test('growth that began two days ago is not outvoted by the weeks before it', () => {
  const size = (hour: number): number => Math.max(0, hour - 623);
  const result = forecast(history(672, size), 'size');
  expect([result?.method, result?.at(1_000)]).toEqual(['same-as-yesterday', size(1_000)]);
});

test('idle and falling series end at zero', () => {
  expect(
    forecast(
      history(100, () => 0),
      'rate',
    )?.at(500),
  ).toBe(0);
  expect(
    forecast(
      history(100, (hour) => 100 - hour),
      'size',
    )?.at(500),
  ).toBe(0);
});
