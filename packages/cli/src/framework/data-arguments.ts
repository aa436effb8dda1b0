import { quote } from '@flotilla/base';
import type { WriteOptions } from '@flotilla/client';
import { CommandFailure } from './failure.ts';
import type { Flags, OptionsOf } from './flags.ts';
import { bytesOfArgument } from './text/bytes.ts';

/** Arguments of the key-value commands. */

export function bytesOf(text: string, what: string, options: HexOption): Uint8Array {
  return bytesOfArgument(text, what, options.hex);
}

export function keyOf(text: string, options: HexOption): Uint8Array {
  const key = bytesOf(text, 'the key', options);
  if (key.length === 0) throw new CommandFailure('the key is empty: a key has 1 to 1024 bytes');
  return key;
}

export const hexFlag = { hex: ['--hex', 'keys and values are hexadecimal'] } as const satisfies Flags;
export type HexOption = OptionsOf<typeof hexFlag>;

export function wholeNumberOf(text: string, what: string): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(number)) return number;
  throw new CommandFailure(`${what} ${quote(text)} is not a whole number`);
}

const INT64_MAX = 2n ** 63n - 1n;

export function int64(text: string): bigint {
  const number = /^[+-]?\d{1,20}$/.test(text) ? BigInt(text.replace(/^\+/, '')) : undefined;
  if (number !== undefined && number <= INT64_MAX && number >= -INT64_MAX - 1n) return number;
  throw new CommandFailure(`${quote(text)} is not a 64-bit integer`);
}

/** Flags that have the names of the client's options, and are passed to it with `givenOptions`. */
export type WriteFlags = Partial<Record<keyof WriteOptions, Flags[string]>>;

export const delConditionFlags = {
  ifPresent: ['--if-present', 'fail if the key does not exist'],
  ifVersion: ['--if-version <version>', 'only if the key has this version', { parse: wholeNumberOf }],
} as const satisfies WriteFlags;

export const delFlags = {
  ...hexFlag,
  ...delConditionFlags,
  prefix: ['--prefix', 'delete all keys that start with <key>; not atomic'],
  all: ['--all', 'with --prefix: allow the empty prefix, which matches every key'],
  plan: ['--plan', 'with --prefix: only count the keys'],
  yes: ['--yes', 'with --prefix: do not ask for confirmation on a terminal'],
} as const satisfies Flags;
export type DeleteOptions = OptionsOf<typeof delFlags>;
