import { UsageError } from './errors.ts';

const units: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** `500ms`, `5s`, `2m`, `1h`, `7d` (decimals allowed) in milliseconds. A number without a unit is refused. */
export function parseDuration(text: string): number {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text.trim());
  const size = match === null ? Number.NaN : (units[match[2] as string] as number);
  // Round away floating-point error (1.1 h would exceed 3,960,000 ms), but keep explicit fractions of a ms.
  const ms = size === 1 ? Number(match?.[1]) : Math.round(Number(match?.[1]) * size);
  if (!Number.isSafeInteger(Math.ceil(ms))) {
    throw new UsageError(
      `"${text}" is not a duration: write a number and ms, s, m, h or d, like 500ms or 5s`,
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
