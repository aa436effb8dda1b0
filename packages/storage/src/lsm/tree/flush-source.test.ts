import { expect, test } from 'vitest';
import { Memtable } from '../../memtable/memtable.ts';
import { PackedKey } from '../../memtable/packed-key.ts';
import { EntryCursor } from '../table/entries.ts';
import { FlushSource } from './flush-source.ts';

test('a table ends before an entry that does not fit, and an oversized entry is kept whole', () => {
  const memtable = new Memtable();
  for (const [key, bytes] of [1, 400, 400, 400, 3_000, 1].entries())
    memtable.write(new PackedKey().set(Uint8Array.of(key)), new Uint8Array(bytes), () => 0);
  const source = new FlushSource(memtable, 1_000);
  const tables: number[][] = [];
  while (!source.isDone) {
    const entries = source.copy(100) as Uint8Array;
    const cursor = new EntryCursor();
    cursor.reset(entries, 2);
    const lengths: number[] = [];
    while (cursor.next()) lengths.push(cursor.valueLength);
    tables.push(lengths);
  }
  expect(tables).toEqual([[1, 400, 400], [400], [3_000, 1]]);
});
