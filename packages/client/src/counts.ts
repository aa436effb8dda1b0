import { OverflowError } from './errors.ts';

/** Adds the result of an increment to `fields`. Beyond 2^53, different results would have one number, so `value` throws. */
export function withCount<Fields extends object>(
  fields: Fields,
  text: string,
): Fields & { readonly value: number; readonly text: string } {
  const value = Number(text);
  if (Number.isSafeInteger(value)) return Object.assign(fields, { value, text });
  return {
    ...fields,
    get value(): number {
      throw new OverflowError(
        'the increment was applied, but its result is beyond 2^53, where a number is not exact: use BigInt(result.text)',
        { outcome: 'unknown' },
      );
    },
    text,
  };
}
