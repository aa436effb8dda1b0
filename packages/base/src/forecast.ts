/** Forecasts of hourly series. A model is used only if it beats "same as yesterday" on held-out days. */

export const HOUR_MS = 3_600_000;
const DAY = 24;
const HOURS_MIN = 3;
/** A trend needs two days to compare. */
const TRAINING_DAYS_MIN = 2;
const HELD_OUT_DAYS_MAX = 7;
const SEASON_DAYS = 7;

/** A size accumulates, like used disk space. A rate does not, and its daily peak grows in proportion to its mean. */
export type SeriesKind = 'size' | 'rate';

export interface Observation {
  /** Hours since 1970. */
  readonly hour: number;
  readonly value: number;
}

/** Mean absolute errors, in the unit of the series, of predicting each held-out day from the days before it. */
export interface HeldOutErrors {
  readonly days: number;
  readonly trendAndSeason: number;
  readonly sameAsYesterday: number;
}

export interface Forecast {
  readonly method: 'recent-hours' | 'same-as-yesterday' | 'trend-and-season';
  /** Undefined with less than three days of observations. */
  readonly errors: HeldOutErrors | undefined;
  /** Returns the expected value in an hour that is not before the last observation. */
  readonly at: (hour: number) => number;
}

/** Returns the expected value that many hours after the last observation. */
type Predictor = (ahead: number) => number;
type Model = (observations: readonly Observation[], kind: SeriesKind) => Predictor;

/**
 * Forecasts a series. Observations must have distinct, ascending hours. Returns undefined if there are fewer than
 * three.
 */
export function forecast(observations: readonly Observation[], kind: SeriesKind): Forecast | undefined {
  if (observations.length < HOURS_MIN) return undefined;
  const errors = heldOutErrors(observations, kind);
  const simpler = observations.length > DAY ? 'same-as-yesterday' : 'recent-hours';
  const wins = errors !== undefined && errors.trendAndSeason < errors.sameAsYesterday;
  const method = wins ? 'trend-and-season' : simpler;
  return { method, errors, at: fit(models[method], observations, kind) };
}

const models: Readonly<Record<Forecast['method'], Model>> = {
  'recent-hours': recentHours,
  'same-as-yesterday': sameAsYesterday,
  'trend-and-season': trendAndSeason,
};

function fit(model: Model, observations: readonly Observation[], kind: SeriesKind): Forecast['at'] {
  const predict = model(observations, kind);
  const last = lastOf(observations);
  return (hour) => Math.max(0, predict(hour - last.hour));
}

function recentHours(observations: readonly Observation[], kind: SeriesKind): Predictor {
  const values = observations.map(({ value }) => value);
  const level = kind === 'size' ? lastOf(values) : median(values);
  const slope = kind === 'size' ? median(differences(hourlyValues(observations, kind))) : 0;
  return (ahead) => level + slope * ahead;
}

/**
 * Predicts from the last day alone. A rate repeats the last day. A size repeats the last day's growth, or no disk
 * would ever be expected to fill.
 */
function sameAsYesterday(observations: readonly Observation[], kind: SeriesKind): Predictor {
  const values = hourlyValues(observations, kind);
  const day = values.slice(-DAY);
  const growth = kind === 'size' ? lastOf(values) - (values.at(-1 - DAY) as number) : 0;
  return (ahead) => inDay(day, ahead) + growth * Math.ceil(ahead / DAY);
}

/** A linear trend and a daily profile. Both are medians over days, so that one import or shard move changes neither. */
function trendAndSeason(observations: readonly Observation[], kind: SeriesKind): Predictor {
  const values = hourlyValues(observations, kind);
  const days = wholeDays(values);
  const slope = median(differences(days.map(mean))) / DAY;
  const trend = (dayMean: number, hour: number): number => dayMean + slope * (hour - (DAY - 1) / 2);
  const profile = (deviation: (value: number, trend: number) => number): number[] =>
    Array.from({ length: DAY }, (_, hour) =>
      median(days.slice(-SEASON_DAYS).map((day) => deviation(day[hour] as number, trend(mean(day), hour)))),
    );
  if (kind === 'size') {
    const offsets = profile((value, expected) => value - expected);
    const level = lastOf(values) - inDay(offsets, 0);
    return (ahead) => level + slope * ahead + inDay(offsets, ahead);
  }
  const factors = profile((value, expected) => (expected > 0 ? value / expected : 1));
  const level = trend(mean(values.slice(-DAY)), DAY - 1);
  return (ahead) => (level + slope * ahead) * inDay(factors, ahead);
}

/** Scores only hours that were observed. Each day is predicted from the observations before it. */
function heldOutErrors(observations: readonly Observation[], kind: SeriesKind): HeldOutErrors | undefined {
  const end = lastOf(observations).hour + 1;
  const trials = Array.from({ length: HELD_OUT_DAYS_MAX }, (_, daysAgo) => {
    const start = end - (daysAgo + 1) * DAY;
    return {
      training: observations.filter(({ hour }) => hour < start),
      heldOut: observations.filter(({ hour }) => hour >= start && hour < start + DAY),
    };
  }).filter(({ training, heldOut }) => training.length >= TRAINING_DAYS_MIN * DAY && heldOut.length > 0);
  const days = trials.length;
  if (days === 0) return undefined;
  const errorOf = (model: Model): number =>
    mean(
      trials.flatMap(({ training, heldOut }) => {
        const at = fit(model, training, kind);
        return heldOut.map(({ hour, value }) => Math.abs(value - at(hour)));
      }),
    );
  return { days, trendAndSeason: errorOf(trendAndSeason), sameAsYesterday: errorOf(sameAsYesterday) };
}

/** Returns one value per hour. In a gap, a rate repeats the day before if there is one. Other gaps are filled linearly. */
function hourlyValues(observations: readonly Observation[], kind: SeriesKind): number[] {
  const values: number[] = [];
  for (const [at, { hour, value }] of observations.entries()) {
    values.push(value);
    const next = observations[at + 1] ?? { hour, value };
    const length = next.hour - hour;
    for (let step = 1; step < length; step++) {
      const yesterday = kind === 'rate' ? values.at(-DAY) : undefined;
      values.push(yesterday ?? value + ((next.value - value) * step) / length);
    }
  }
  return values;
}

/** Splits the values into days, of which the last ends with the last value. */
function wholeDays(values: readonly number[]): number[][] {
  const days: number[][] = [];
  for (let at = values.length % DAY; at < values.length; at += DAY) days.push(values.slice(at, at + DAY));
  return days;
}

/** Returns the element for the time of day that is `ahead` hours after the day's last. */
function inDay(day: readonly number[], ahead: number): number {
  return day[(ahead + DAY - 1) % DAY] as number;
}

function lastOf<T>(items: readonly T[]): T {
  return items.at(-1) as T;
}

function differences(values: readonly number[]): number[] {
  return values.slice(1).map((value, at) => value - (values[at] as number));
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  return mean(sorted.slice((sorted.length - 1) >> 1, (sorted.length >> 1) + 1));
}
