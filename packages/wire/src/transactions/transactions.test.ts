import { expect, test } from 'vitest';
import { Op } from '../data/commands.ts';
import { transactionSamples } from '../testing/transaction-samples.ts';
import {
  decodeTransactionCommand,
  encodeTransactionCommand,
  type Part,
  partBytes,
  type TransactionWrite,
  transactionFields,
} from './transactions.ts';

const key = Uint8Array.of(0xaa);
const value = Uint8Array.of(0xbb);

function encodePart(part: Part): Uint8Array {
  return encodeTransactionCommand({ op: Op.reserve, priority: 0, part }).subarray(8);
}

test.each(transactionSamples)('command $op decodes to what was encoded', (sample) => {
  expect(decodeTransactionCommand(sample.op, encodeTransactionCommand(sample))).toEqual(sample);
});

// Intents store these bytes, also in backups.
test.each<[TransactionWrite, string]>([
  [{ key, value: undefined, ttl: 0 }, '0100aa 00'],
  [{ key, value, ttl: 5 }, '0100aa 01 00 0500000000000000 01000000bb'],
  [{ key, value, ttl: 'keep' }, '0100aa 01 01 01000000bb'],
])('write %# has a fixed encoding, within the bound of partBytes', (write, hex) => {
  const part = { shard: 2, checks: [], writes: [write] };
  expect(encodePart(part).toHex()).toBe(`0200 0000 0100 ${hex}`.replaceAll(' ', ''));
  expect(encodePart(part).length).toBeLessThanOrEqual(partBytes(part));
});

test('an aligned expiry needs format 4', () => {
  const part = { shard: 0, checks: [], writes: [{ key, value: key, ttl: 5, alignTo: 7 }] };
  const command = { op: Op.reserve, priority: 1, part };
  const { value, format } = transactionFields(0, command);
  expect(format).toBe(4);
  expect(decodeTransactionCommand(Op.reserve, value, 4)).toEqual(command);
  expect(() => decodeTransactionCommand(Op.reserve, value, 3)).toThrow('unknown expiry kind 3');
});
