import { UsageError } from './errors.ts';
import { quote } from './quote.ts';

const units: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const PART = /(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h|d)/g;
const DURATION = new RegExp(`^(?:${PART.source}){1,8}$`);

/** Converts `500ms`, `1.5s`, `7d` or a sum such as Go's `1m30s` to milliseconds. Returns NaN for other text, such as a bare number. */
export function durationMs(text: string): number {
  if (!DURATION.test(text.trim())) return Number.NaN;
  let sum = 0;
  for (const [, count, unit] of text.matchAll(PART)) {
    const ms = Number(count) * (units[unit as string] as number);
    // Round away floating-point error (1.1 h would exceed 3,960,000 ms), but keep explicit fractions of a ms.
    sum += unit === 'ms' ? ms : Math.round(ms);
  }
  return sum;
}

/** Like {@link durationMs}, but throws for invalid text. */
export function parseDuration(text: string): number {
  const ms = durationMs(text);
  if (!Number.isSafeInteger(Math.ceil(ms))) {
    throw new UsageError(
      `${quote(text)} is not a duration: write a number and ms, s, m, h or d, like 500ms or 5s`,
      {
        text,
      },
    );
  }
  return ms;
}

/** The exact inverse of {@link parseDuration}, using the largest unit up to hours that divides the value. */
export function durationText(ms: number): string {
  for (const unit of ['h', 'm', 's']) {
    const size = units[unit] as number;
    if (ms >= size && ms % size === 0) return `${ms / size}${unit}`;
  }
  return `${ms}ms`;
}
