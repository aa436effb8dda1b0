// Prints the errors of the forecast and of "same as yesterday" on synthetic histories of four weeks.
import { forecast, must, Prng, type SeriesKind } from '../../packages/base/src/index.ts';

const HOURS = 672;
const SEEDS = 100;

const season = (hour: number): number => 1 + Math.sin((2 * Math.PI * hour) / 24) / 2;
const noise = (random: Prng, share: number): number => 1 + share * (random.below(2_001) / 1_000 - 1);

type Shape = (hour: number, random: Prng) => number;
const load: Shape = (hour, random) => 1_000 * season(hour) * noise(random, 0.1);
const disk: Shape = (hour, random) => 1_000 * noise(random, 0.005) + 10 * season(hour);

const histories: readonly (readonly [string, SeriesKind, Shape])[] = [
  ['Load with a daily season', 'rate', load],
  ['Load that doubles in four weeks', 'rate', (hour, random) => load(hour, random) * (1 + hour / HOURS)],
  [
    'Load with fivefold spikes in 2% of hours',
    'rate',
    (hour, random) => load(hour, random) * (random.below(50) === 0 ? 5 : 1),
  ],
  [
    'Load that halves at weekends',
    'rate',
    (hour, random) => load(hour, random) * (hour % 168 < 120 ? 1 : 0.5),
  ],
  ['Load whose peak shifts an hour a day', 'rate', (hour, random) => load(hour + hour / 24, random)],
  ['Disk with steady growth', 'size', (hour, random) => disk(hour, random) + hour],
  [
    'Disk with steady growth and one import',
    'size',
    (hour, random) => disk(hour, random) + hour + (hour > 580 ? 500 : 0),
  ],
  [
    'Disk that began to grow five days ago',
    'size',
    (hour, random) => disk(hour, random) + 3 * Math.max(0, hour - 552),
  ],
];

console.log(
  `| Synthetic history | Trend and season | Same as yesterday | Wins of ${SEEDS} |\n| - | - | - | - |`,
);
for (const [name, kind, shape] of histories) {
  let [model, baseline, wins] = [0, 0, 0];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const series = Array.from({ length: HOURS }, (_, hour) => ({ hour, value: shape(hour, random) }));
    const mean = series.reduce((sum, { value }) => sum + value, 0) / HOURS;
    const result = forecast(series, kind);
    const errors = must(result?.errors, 'four weeks have held-out days');
    model += errors.trendAndSeason / mean;
    baseline += errors.sameAsYesterday / mean;
    if (result?.method === 'trend-and-season') wins++;
  }
  const percents = [model, baseline].map((sum) => `${((100 * sum) / SEEDS).toFixed(2)}%`);
  console.log(`| ${name} | ${percents.join(' | ')} | ${wins} |`);
}
