import type { Command } from 'commander';
import type { Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { bytesOfArgument } from '../text/bytes.ts';

/** Arguments of the key-value commands. */

export function bytesOf(text: string, what: string, options: Options): Uint8Array {
  return bytesOfArgument(text, what, options.hex === true);
}

export function keyOf(args: readonly string[], options: Options): Uint8Array {
  const key = bytesOf(args[0] ?? '', 'the key', options);
  if (key.length === 0) throw new CommandFailure('the key is empty: a key has 1 to 1024 bytes');
  return key;
}

export function hexOption(command: Command): void {
  command.option('--hex', 'keys and values are hexadecimal');
}

export function wholeNumberOf(text: string, what: string): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(number)) return number;
  throw new CommandFailure(`${what} "${text}" is not a whole number`);
}

const INT64_MAX = 2n ** 63n - 1n;

export function int64(text: string): bigint {
  const number = /^[+-]?\d{1,20}$/.test(text) ? BigInt(text.replace(/^\+/, '')) : undefined;
  if (number !== undefined && number <= INT64_MAX && number >= -INT64_MAX - 1n) return number;
  throw new CommandFailure(`"${text}" is not a 64-bit integer`);
}
