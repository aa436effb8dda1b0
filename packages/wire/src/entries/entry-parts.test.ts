import { DecodeError, utf8Encode, Writer } from '@flotilla/base';
import { expect, test } from 'vitest';
import { type Command, emptyCommand, Op, writeCommand } from '../data/commands.ts';
import { MoveStep, writeMoveEntry } from '../moves/move-entries.ts';
import { steps } from '../testing/move-samples.ts';
import { transactionFields } from '../transactions/transactions.ts';
import { beginEntry, EntryBody, writeBatchHead } from './entry.ts';
import { entryParts, isAllowedOnFullDisk } from './entry-parts.ts';
import { writeTimeBody } from './time-entries.ts';

function entryOf(kind: EntryBody, count: number, write: (out: Writer) => void): Uint8Array {
  const out = new Writer(64);
  beginEntry(out, kind, count);
  write(out);
  return out.finish();
}

function batchOf(command: Partial<Command>): Uint8Array {
  return entryOf(EntryBody.clientBatch, 1, (out) => {
    writeBatchHead(out, { session: new Uint8Array(16), floor: 1 });
    writeCommand(out, { ...emptyCommand(), ...command });
  });
}

const operations = Object.entries(Op);

const batch = entryOf(EntryBody.clientBatch, operations.length, (out) => {
  writeBatchHead(out, { session: new Uint8Array(16), floor: 1 });
  operations.forEach(([name, op], shard) => {
    writeCommand(out, { ...emptyCommand(), op, shard, key: utf8Encode(name), value: utf8Encode('1') });
  });
});

test('a batch has one named part per command', () => {
  expect(entryParts(batch)).toEqual(
    operations.map(([name], shard) => ({ name, shard, key: utf8Encode(name) })),
  );
});

test('move steps and expiry entries are decoded into parts', () => {
  const names = steps.map(
    (step) => entryParts(entryOf(EntryBody.move, 0, (out) => writeMoveEntry(out, step)))[0]?.name,
  );
  expect(names).toEqual(Object.keys(MoveStep));
  const shares = [1, 5].map((shard) => ({ shard, items: 3 }));
  expect(entryParts(entryOf(EntryBody.time, 0, (out) => writeTimeBody(out, shares)))).toEqual([
    { name: 'expire', shard: 1, key: undefined },
    { name: 'expire', shard: 5, key: undefined },
  ]);
});

test('only entries that add data are rejected while a disk is nearly full', () => {
  const needing = steps
    .map((step) => entryOf(EntryBody.move, 0, (out) => writeMoveEntry(out, step)))
    .filter((entry) => !isAllowedOnFullDisk(entry));
  expect(needing.map((entry) => entryParts(entry)[0]?.name)).toEqual(['importChunk']);
  expect(isAllowedOnFullDisk(batch)).toBe(false);
  expect(isAllowedOnFullDisk(new Uint8Array(0))).toBe(true);
});

test('expiry is allowed while a disk is nearly full, but the command that sets one is not', () => {
  const expiry = entryOf(EntryBody.time, 0, (out) => writeTimeBody(out, [{ shard: 1, items: 3 }]));
  expect(isAllowedOnFullDisk(expiry)).toBe(true);
  expect(isAllowedOnFullDisk(batchOf({ op: Op.expire }))).toBe(false);
});

test('a transaction is allowed while a disk is nearly full unless it stores a value', () => {
  const attempt = { session: new Uint8Array(16), floor: 0, seq: 0 };
  const deleting = { shard: 0, checks: [], writes: [{ key: utf8Encode('k'), value: undefined, ttl: 0 }] };
  const storing = { ...deleting, writes: [{ key: utf8Encode('k'), value: new Uint8Array(0), ttl: 0 }] };
  const allowed = [deleting, storing].map((part) =>
    [
      transactionFields(0, { op: Op.prepare, attempt, priority: 1, home: 0, patienceMs: 1, part }),
      transactionFields(0, {
        op: Op.commit,
        attempt,
        priority: 1,
        participants: [],
        parts: [deleting, part],
      }),
    ].map((command) => isAllowedOnFullDisk(batchOf(command))),
  );
  expect(allowed).toEqual([
    [true, true],
    [false, false],
  ]);
  expect(isAllowedOnFullDisk(batchOf({ op: Op.commit, value: Uint8Array.of(1) }))).toBe(false);
});

test('an empty entry has no parts, and an invalid entry throws', () => {
  expect(entryParts(new Uint8Array(0))).toEqual([]);
  expect(() => entryParts(batch.subarray(0, 40))).toThrow(DecodeError);
  expect(() => entryParts(Uint8Array.of(9, ...batch.subarray(1)))).toThrow('entry format 9 is not known');
});

test('an invalid entry is treated as needing disk space', () => {
  const withUnknownOp = entryOf(EntryBody.clientBatch, 2, (out) => {
    writeBatchHead(out, { session: new Uint8Array(16), floor: 1 });
    for (const op of [Op.delete, 9 as Op]) writeCommand(out, { ...emptyCommand(), op, key: utf8Encode('k') });
  });
  expect(isAllowedOnFullDisk(withUnknownOp)).toBe(false);
  expect(isAllowedOnFullDisk(batch.subarray(0, 40))).toBe(false);
  expect(isAllowedOnFullDisk(Uint8Array.of(9, ...batch.subarray(1)))).toBe(false);
});
