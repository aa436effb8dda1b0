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
  /** Undefined with less than three days of history. */
  readonly errors: HeldOutErrors | undefined;
  /** Returns the expected value in an hour that is not before the last observation. */
  readonly at: (hour: number) => number;
}

/** Returns the expected value that many hours after the last one. */
type Predictor = (ahead: number) => number;
type Model = (values: readonly number[], kind: SeriesKind) => Predictor;

/** Observations must have distinct, ascending hours. Returns undefined if there are fewer than three. */
export function forecast(observations: readonly Observation[], kind: SeriesKind): Forecast | undefined {
  const last = observations.at(-1);
  if (last === undefined || observations.length < HOURS_MIN) return undefined;
  const values = interpolate(observations);
  const errors = heldOutErrors(values, kind);
  const simpler = values.length > DAY ? 'same-as-yesterday' : 'recent-hours';
  const wins = errors !== undefined && errors.trendAndSeason < errors.sameAsYesterday;
  const method = wins ? 'trend-and-season' : simpler;
  const predict = models[method](values, kind);
  return { method, errors, at: (hour) => Math.max(0, predict(hour - last.hour)) };
}

const models: Readonly<Record<Forecast['method'], Model>> = {
  'recent-hours': recentHours,
  'same-as-yesterday': sameAsYesterday,
  'trend-and-season': trendAndSeason,
};

function recentHours(values: readonly number[], kind: SeriesKind): Predictor {
  const level = kind === 'size' ? (values.at(-1) as number) : median(values);
  const slope = kind === 'size' ? median(differences(values)) : 0;
  return (ahead) => level + slope * ahead;
}

/** A rate repeats the last day. A size repeats the last day's growth, or no disk would ever be expected to fill. */
function sameAsYesterday(values: readonly number[], kind: SeriesKind): Predictor {
  const day = values.slice(-DAY);
  const growth = kind === 'size' ? (values.at(-1) as number) - (values.at(-1 - DAY) as number) : 0;
  return (ahead) => inDay(day, ahead) + growth * Math.ceil(ahead / DAY);
}

/** A linear trend and a daily profile. Both are medians over days, so that one import or shard move changes neither. */
function trendAndSeason(values: readonly number[], kind: SeriesKind): Predictor {
  const days = wholeDays(values);
  const slope = median(differences(days.map(mean))) / DAY;
  const trend = (dayMean: number, hour: number): number => dayMean + slope * (hour - (DAY - 1) / 2);
  const profile = (deviation: (value: number, trend: number) => number): number[] =>
    Array.from({ length: DAY }, (_, hour) =>
      median(days.slice(-SEASON_DAYS).map((day) => deviation(day[hour] as number, trend(mean(day), hour)))),
    );
  if (kind === 'size') {
    const offsets = profile((value, expected) => value - expected);
    const level = (values.at(-1) as number) - inDay(offsets, 0);
    return (ahead) => level + slope * ahead + inDay(offsets, ahead);
  }
  const factors = profile((value, expected) => (expected > 0 ? value / expected : 1));
  const level = trend(mean(values.slice(-DAY)), DAY - 1);
  return (ahead) => (level + slope * ahead) * inDay(factors, ahead);
}

function heldOutErrors(values: readonly number[], kind: SeriesKind): HeldOutErrors | undefined {
  const heldOut = wholeDays(values).slice(TRAINING_DAYS_MIN).slice(-HELD_OUT_DAYS_MAX);
  const days = heldOut.length;
  if (days === 0) return undefined;
  const errorOf = (model: Model): number =>
    mean(
      heldOut.flatMap((day, at) => {
        const predict = model(values.slice(0, (at - days) * DAY), kind);
        return day.map((value, hour) => Math.abs(value - predict(hour + 1)));
      }),
    );
  return { days, trendAndSeason: errorOf(trendAndSeason), sameAsYesterday: errorOf(sameAsYesterday) };
}

/** Returns one value per hour, with gaps filled linearly. */
function interpolate(observations: readonly Observation[]): number[] {
  return observations.flatMap(({ hour, value }, at) => {
    const next = observations[at + 1];
    if (next === undefined) return value;
    const length = next.hour - hour;
    return Array.from({ length }, (_, step) => value + ((next.value - value) * step) / length);
  });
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
