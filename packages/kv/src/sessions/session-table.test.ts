import { must, Prng, Scratch, u53At, Xxh64 } from '@flotilla/base';
import { MemoryStore } from '@flotilla/ports/testing';
import { SESSION_BYTES, Status } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { emptyOutcome, type Outcome } from '../commands/outcome.ts';
import { ItemWriter } from '../items/item-writer.ts';
import { ChangeIndex } from '../moves/change-index.ts';
import { KeySpace } from '../records/keys.ts';
import { Shard } from '../shards/shard.ts';
import { PREFIX, sessionOf } from '../testing/rig.ts';
import { SessionRow } from './session-row.ts';
import { mixSession, SessionTable } from './session-table.ts';

const SLOT_MASK = 0x3fff_ffff;

function serving(): Shard {
  const shard = new Shard(0, new KeySpace(PREFIX));
  shard.activateEmpty(1, 1, 10);
  return shard;
}

function ok(version: number): Outcome {
  return { ...emptyOutcome(), status: Status.ok, version };
}

/** Two sessions that the table keeps in the same slot. */
function colliding(): readonly [Uint8Array, Uint8Array] {
  const random = new Prng(1);
  const seen = new Map<number, Uint8Array>();
  for (;;) {
    const session = Uint8Array.from({ length: SESSION_BYTES }, () => random.below(256));
    const slot = mixSession(session) & SLOT_MASK;
    const other = seen.get(slot);
    if (other !== undefined) return [other, session];
    seen.set(slot, session);
  }
}

class Table {
  readonly store: MemoryStore = new MemoryStore();
  readonly shard: Shard = serving();
  readonly table: SessionTable;

  constructor(bytesMax = 1 << 20) {
    const hasher = new Xxh64();
    const writer = new ItemWriter(this.store, hasher, new ChangeIndex(this.store), () => 1);
    this.table = new SessionTable(this.store, hasher, writer, bytesMax);
  }

  write(session: Uint8Array, seq: number, version: number): void {
    const mix = mixSession(session);
    const row = this.table.find(this.shard, session, mix) ?? this.table.create(this.shard, session, mix);
    row.storeResult(seq, 0, version, ok(version));
    this.table.touch(row);
  }

  /** Versions kept for the seqs 0 … 9. */
  versions(session: Uint8Array): number[] {
    const row = this.table.find(this.shard, session, mixSession(session));
    return Array.from({ length: 10 }, (_, seq) => row?.find(seq)?.version ?? -1).filter(
      (version) => version >= 0,
    );
  }
}

describe('the cache of session rows', () => {
  test('two sessions in one slot evict each other without losing results', () => {
    const [one, two] = colliding();
    const rows = new Table();
    for (let seq = 0; seq < 5; seq++) {
      rows.write(one, seq, seq);
      rows.write(two, seq, 100 + seq);
    }
    expect(rows.versions(one)).toEqual([0, 1, 2, 3, 4]);
    expect(rows.versions(two)).toEqual([100, 101, 102, 103, 104]);
    expect(rows.shard.rowCount).toBe(2);
  });

  test('an evicted row is read again with its latest results', () => {
    const [one, two] = colliding();
    // Small enough that every flush evicts all rows.
    const rows = new Table(1);
    rows.write(one, 0, 1);
    rows.table.flush();
    expect(rows.versions(one)).toEqual([1]);
    // Evict `one`, reread and change it, and evict it again.
    rows.versions(two);
    rows.write(two, 0, 2);
    rows.write(one, 1, 3);
    rows.write(two, 1, 4);
    expect(rows.versions(one)).toEqual([1, 3]);
    expect(rows.versions(two)).toEqual([2, 4]);
    rows.table.flush();
    expect(rows.versions(one)).toEqual([1, 3]);
  });

  test('rows that were only read leave a cache that has shrunk', () => {
    const rows = new Table();
    rows.write(sessionOf(1000), 0, 1);
    rows.table.flush();
    rows.table.bytesMax = 1;
    expect(rows.table.isFull).toBe(true);
    rows.table.flush();
    expect(rows.table.isFull).toBe(false);
  });

  test('a deleted row is also evicted', () => {
    const rows = new Table();
    const session = sessionOf(1000);
    rows.write(session, 0, 1);
    rows.table.flush();
    rows.table.delete(
      rows.shard,
      must(rows.table.find(rows.shard, session, mixSession(session)), 'the row').item,
    );
    expect(rows.table.find(rows.shard, session, mixSession(session))).toBeUndefined();
  });

  test('a row of an earlier copy of the shard is not found in a later one', () => {
    const rows = new Table();
    const session = sessionOf(1000);
    rows.write(session, 0, 1);
    rows.table.flush();
    rows.shard.useGeneration(99);
    expect(rows.table.find(rows.shard, session, mixSession(session))).toBeUndefined();
  });

  test('a flush writes each touched row once, and nothing when nothing was touched', () => {
    const rows = new Table();
    let puts = 0;
    const put = rows.store.put.bind(rows.store);
    rows.store.put = (key, value) => {
      puts++;
      put(key, value);
    };
    for (let seq = 0; seq < 10; seq++) rows.write(sessionOf(1000), seq, seq);
    rows.table.flush();
    rows.table.flush();
    expect(puts).toBe(1);
  });

  test('reads no row from the store while all rows fit in the limit', () => {
    const rows = new Table(50_000);
    const writeAll = (seq: number): void => {
      for (let tag = 0; tag < 100; tag++) {
        rows.write(sessionOf(1000, tag), seq, tag);
        rows.table.flush();
      }
    };
    writeAll(0);
    const get = vi.spyOn(rows.store, 'get');
    writeAll(1);
    expect(get).not.toHaveBeenCalled();
  });

  test('reports that it is full until it is flushed', () => {
    const rows = new Table(25_000);
    for (let tag = 0; tag < 50; tag++) rows.write(sessionOf(1000, tag), 0, tag);
    expect(rows.table.isFull).toBe(false);
    for (let tag = 50; tag < 100; tag++) rows.write(sessionOf(1000, tag), 0, tag);
    expect(rows.table.isFull).toBe(true);
    rows.table.flush();
    expect(rows.table.isFull).toBe(false);
    for (let tag = 0; tag < 100; tag++) expect(rows.versions(sessionOf(1000, tag))).toEqual([tag]);
  });
});

describe('a session row', () => {
  function row(shard: Shard): SessionRow {
    return new SessionRow(shard, sessionOf(1000));
  }

  test('has an encoding that depends only on its content', () => {
    const shard = serving();
    const hasher = new Xxh64();
    const inOrder = row(shard);
    const outOfOrder = row(shard);
    for (const seq of [20, 21, 22, 23]) inOrder.storeResult(seq, 20, 9, ok(seq));
    for (let seq = 0; seq < 20; seq++) outOfOrder.storeResult(seq, 0, seq, ok(seq));
    for (const seq of [22, 20, 23, 21]) outOfOrder.storeResult(seq, 20, 9, ok(seq));
    const bytes = inOrder.encode(hasher, new Scratch());
    expect(outOfOrder.encode(hasher, new Scratch())).toEqual(bytes);
    const read = row(shard);
    read.decode(bytes);
    expect(read.encode(hasher, new Scratch())).toEqual(bytes);
    expect(read.floor).toBe(20);
    expect(read.find(22)?.version).toBe(22);
    expect(read.find(19)).toBeUndefined();
    expect(read.find(24)).toBeUndefined();
  });

  test('stores the revision of the last command that changed it', () => {
    const shard = serving();
    const one = row(shard);
    one.storeResult(5, 0, 17, ok(17));
    one.storeResult(3, 0, 23, ok(23));
    const bytes = one.encode(new Xxh64(), new Scratch());
    expect(u53At(bytes, 8)).toBe(23);
    const read = row(shard);
    read.decode(bytes);
    expect(read.revision).toBe(23);
  });

  test('contributes only its latest encoding to the digest', () => {
    const often = new Table();
    const once = new Table();
    for (let seq = 0; seq < 5; seq++) {
      for (const rows of [often, once]) rows.write(sessionOf(1000), seq, seq);
      often.table.flush();
    }
    once.table.flush();
    expect(often.shard.rows.value()).toEqual(once.shard.rows.value());
    expect([often.shard.rowCount, once.shard.rowCount]).toEqual([1, 1]);
  });

  test('stays small as its floor advances', () => {
    const one = row(serving());
    for (let seq = 0; seq < 100_000; seq++) one.storeResult(seq, Math.max(0, seq - 10), seq, ok(seq));
    expect(one.memoryBytes).toBeLessThan(10_000);
    for (let seq = 99_990; seq < 100_000; seq++) expect(one.find(seq)?.version).toBe(seq);
  });
});
