import { Writer } from '@flotilla/base';
import {
  beginEntry,
  EntryBody,
  emptyCommand,
  makeSession,
  Op,
  writeBatchHead,
  writeCommand,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { WriteBatch } from './write-batch.ts';

function batchOf(ops: readonly Op[]): WriteBatch {
  const out = new Writer();
  beginEntry(out, EntryBody.clientBatch, ops.length);
  writeBatchHead(out, { session: makeSession(1, { u32: () => 7 }), floor: 1 });
  for (const op of ops)
    writeCommand(out, { ...emptyCommand(), op, key: Uint8Array.of(1), value: new Uint8Array(0) });
  const unused = undefined as never;
  return new WriteBatch(unused, unused, unused, out.finish(), unused, unused);
}

test('a batch of only deletes is allowed on a nearly full disk', () => {
  expect(batchOf([Op.delete]).spares()).toBe(true);
  expect(batchOf([Op.delete, Op.deleteRange, Op.delete]).spares()).toBe(true);
});

test('a batch with any other write is rejected on a nearly full disk', () => {
  for (const op of [Op.put, Op.append, Op.increment]) expect(batchOf([Op.delete, op]).spares()).toBe(false);
});
