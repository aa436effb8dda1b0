import { Prng } from '@flotilla/base';
import { limits, MoveAnswer, Op } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { changeIndexOf, deltaIn, type IndexEntry } from '../testing/contents.ts';
import { Move } from '../testing/move.ts';
import { bytes, command, KvRig, sessionOf } from '../testing/rig.ts';

/** Stored size of a record, excluding its value. Each rig put also changes the rig's session row. */
const RECORD_OVERHEAD = 25;
const ENTRY = 64;

interface Exporting {
  readonly move: Move;
  entries(): IndexEntry[];
}

/** Starts exporting shard 0 after `prepare` has populated it. */
function exporting(prepare: (rig: KvRig) => void = () => undefined): Exporting {
  const source = KvRig.serving([0], { gid: 7 });
  prepare(source);
  const move = new Move(source, new KvRig({ gid: 8 }));
  move.beginExport();
  const begunAt = source.index;
  return { move, entries: () => changeIndexOf(source, 0, begunAt) };
}

function sumOf(entries: readonly IndexEntry[]): number {
  return entries.reduce((sum, { weight }) => sum + weight, 0);
}

function pendingAfter(entries: readonly IndexEntry[], pos: number): number {
  const weights = entries.filter(({ revision }) => revision > pos).map(({ weight }) => weight);
  return weights.length === 0 ? 0 : weights.reduce((sum, weight) => sum + weight, 0) - Math.max(...weights);
}

describe('the change index', () => {
  test('does not exist unless the shard is being exported', () => {
    const rig = KvRig.serving();
    rig.put('a', 'x');
    rig.put('a', 'y');
    const dump = rig.dump();
    expect(dump.some((line) => line.split(' ')[0]?.slice(20, 22) === '04')).toBe(false);
    expect(dump.length).toBe(1 + 1 + 1 + 1);
  });

  test('weights a tombstone by the size of the deleted record, which the target must read', () => {
    const { move, entries } = exporting((rig) => rig.put('a', 'x'.repeat(64_000 - RECORD_OVERHEAD)));
    move.source.run({ op: Op.delete, key: bytes('a') });
    expect(entries().map(({ weight }) => weight)).toContain(ENTRY + 1 + 1_000);
  });

  test('holds one entry for each item that changed, at its last change', () => {
    const { move, entries } = exporting((rig) => rig.put('old', 'x'));
    move.source.put('a', '12345');
    move.source.put('a', '1');
    move.source.put('old', 'y');
    const names = entries().map(({ revision, item }) => `${revision} ${item}`);
    expect(names).toEqual(['3 1 61', '4 1 6f6c64', expect.stringMatching(/^4 2 /)]);
    expect(entries()[0]?.weight).toBe(ENTRY + 1 + RECORD_OVERHEAD + 1);
  });

  test('omits changes made before the export', () => {
    const { entries } = exporting((rig) => {
      rig.put('a', 'x');
      rig.put('b', 'x');
    });
    expect(entries()).toEqual([]);
  });

  test('tracks its total weight across writes, deletes, trims and restarts', () => {
    const random = new Prng(3);
    const { move, entries } = exporting();
    for (let at = 0; at < 300; at++) {
      const key = `k${random.below(12)}`;
      if (random.chance(0.3)) move.source.run({ op: Op.delete, key: bytes(key) });
      else if (random.chance(0.05)) move.source.run({ op: Op.deleteRange, key: bytes('k1') });
      else move.source.put(key, 'x'.repeat(random.below(50)));
      if (random.chance(0.1)) move.source.restart();
      if (random.chance(0.03)) move.trim(random.below(move.sourceShard.revision) + 1);
    }
    move.source.group.flush();
    expect(move.sourceShard.openExport?.bytes).toBe(sumOf(entries()));
    expect(entries().length).toBeGreaterThan(5);
  });

  test('is dropped with its export, and the next export starts empty', () => {
    const { move } = exporting();
    move.source.put('a', 'x');
    move.cancel();
    move.source.put('b', 'x');
    const next = new Move(move.source, move.target, { moveId: 11 });
    expect(next.beginExport()).toEqual({ answer: MoveAnswer.opened, r0: 2 });
    const begunAt = move.source.index;
    expect(next.sourceShard.openExport).toEqual({ moveId: 11, r0: 2, bytes: 0 });
    move.source.put('a', 'y');
    expect(changeIndexOf(move.source, 0, begunAt).map(({ revision }) => revision)).toEqual([3, 3]);
  });
});

describe('the pending byte count', () => {
  test('excludes the largest item, and allows a freeze exactly up to the limit', () => {
    for (const more of [0, 1]) {
      const { move, entries } = exporting();
      move.beginImport(0);
      move.source.put('hot', 'x'.repeat(limits.valueBytes));
      const row = 300;
      move.source.put('a', 'x'.repeat(limits.freezeBytes - row));
      const missing = limits.freezeBytes - pendingAfter(entries(), 0);
      move.source.put('a', 'x'.repeat(limits.freezeBytes - row + missing + more));
      // The row keeps one result, as the rig raises its floor with every command.
      expect(pendingAfter(entries(), 0)).toBe(limits.freezeBytes + more);
      const outcome = move.freeze(0);
      if (more === 0) expect(outcome).toMatchObject({ answer: MoveAnswer.frozen });
      else expect(outcome).toMatchObject({ answer: MoveAnswer.notYet, r0: 0 });
    }
  });

  test('is exact within the freeze limit and otherwise an upper bound, also after a restart', () => {
    const { move, entries } = exporting();
    for (let at = 0; at < 3000; at++) move.source.put(`k${at}`, 'x'.repeat(200));
    const { revision } = move.sourceShard;
    const all = entries();
    const reported: { readonly openBytes: number; readonly exact: number }[] = [];
    for (let from = 0; from < revision;) {
      const { delta, openBytes } = move.changes(from);
      from = deltaIn(delta).to;
      reported.push({ openBytes, exact: pendingAfter(all, from) });
      if (reported.length === 2) move.source.restart();
    }
    expect(reported.length).toBeGreaterThan(3);
    const isWithinLimit = ({ exact }: { readonly exact: number }): boolean => exact <= limits.freezeBytes;
    expect(reported.filter(isWithinLimit).length).toBeGreaterThan(1);
    for (const { openBytes, exact } of reported) {
      if (isWithinLimit({ exact })) expect(openBytes).toBe(exact);
      else expect(openBytes - exact).toBeLessThan(400);
      expect(openBytes).toBeGreaterThanOrEqual(exact);
    }
    // The upper bound also holds for a request from an earlier revision.
    expect(move.changes(0).openBytes).toBeGreaterThanOrEqual(
      pendingAfter(all, deltaIn(move.changes(0).delta).to),
    );
  });

  test('is reported with each page, including the largest item', () => {
    const { move, entries } = exporting();
    move.beginImport(0);
    for (let at = 0; at < 20; at++) move.source.put(`k${at % 7}`, 'x'.repeat(at * 100));
    const total = (pos: number): number => sumOf(entries().filter(({ revision }) => revision > pos));
    for (const pos of [0, 5, 11, 19, 20, 3]) {
      expect(move.page(new Uint8Array(0), pos)).toMatchObject({ openBytes: total(pos) });
    }
    move.source.put('k1', 'more');
    expect(move.page(new Uint8Array(0), 20)).toMatchObject({ openBytes: total(20) });
    move.trim(19);
    expect(move.page(new Uint8Array(0), 0)).toMatchObject({ openBytes: total(19) });
  });

  test('converges in steps after a restart', () => {
    const { move, entries } = exporting();
    fill(move.source, 3 * limits.trimEntries);
    move.source.restart();
    const pos = move.sourceShard.revision - 10;
    const exact = sumOf(entries().filter(({ revision }) => revision > pos));
    const reported = Array.from({ length: 4 }, () => move.page(new Uint8Array(0), pos).openBytes);
    expect(reported[0]).toBeGreaterThan(reported[1] as number);
    expect(reported.at(-1)).toBe(exact);
  });
});

/** Writes `count` distinct records in full batches of one session. */
function fill(rig: KvRig, count: number): void {
  for (let at = 0; at < count; at += limits.batchCommands) {
    const length = Math.min(limits.batchCommands, count - at);
    const puts = Array.from({ length }, (_, offset) =>
      command({ key: bytes(`n${String(at + offset).padStart(6, '0')}`), seqOffset: offset }),
    );
    rig.batch(puts, { session: sessionOf(rig.now, 77), floor: at });
  }
}

describe('a trim', () => {
  test('drops the entries at or below its revision', () => {
    const { move, entries } = exporting();
    for (let at = 0; at < 10; at++) move.source.put(`k${at}`, 'x');
    expect(move.trim(4)).toEqual({ answer: MoveAnswer.trimmed, r0: 4 });
    expect(Math.min(...entries().map(({ revision }) => revision))).toBe(5);
    expect(move.sourceShard.openExport).toEqual({ moveId: 10, r0: 4, bytes: sumOf(entries()) });
    // A trimmed item that changes again has no previous entry to remove.
    move.source.put('k1', 'y');
    move.source.put('k9', 'y');
    move.source.group.flush();
    expect(move.sourceShard.openExport?.bytes).toBe(sumOf(entries()));
    expect(move.trim(12)).toEqual({ answer: MoveAnswer.trimmed, r0: 12 });
    expect(entries()).toEqual([]);
    expect(move.sourceShard.openExport).toEqual({ moveId: 10, r0: 12, bytes: 0 });
  });

  test('drops a bounded number of entries and reports the revision reached', () => {
    const { move, entries } = exporting();
    fill(move.source, limits.trimEntries + 1000);
    const { revision } = move.sourceShard;
    expect(move.trim(revision)).toEqual({ answer: MoveAnswer.trimmed, r0: limits.trimEntries });
    expect(move.sourceShard.openExport?.bytes).toBe(sumOf(entries()));
    expect(entries().length).toBe(1000 + 1);
    expect(move.trim(revision)).toEqual({ answer: MoveAnswer.trimmed, r0: revision });
    expect(entries()).toEqual([]);
  });

  test('never splits a revision', () => {
    const { move, entries } = exporting((rig) => fill(rig, limits.rangeDeleteKeys));
    for (let at = 0; at < limits.trimEntries - 1; at++) move.source.put(`a${at}`, 'x');
    move.source.run({ op: Op.deleteRange, key: bytes('n'), value: bytes('o') });
    move.source.put('after', 'x');
    const { revision } = move.sourceShard;
    expect(move.trim(revision)).toEqual({ answer: MoveAnswer.trimmed, r0: revision - 1 });
    expect(entries().map((entry) => entry.revision)).toEqual([revision, revision]);
  });

  test('has no effect after a freeze', () => {
    const { move } = exporting();
    move.beginImport(0);
    move.source.put('a', 'x');
    move.freeze(0);
    expect(move.trim(1)).toEqual({ answer: MoveAnswer.closed });
    expect(move.changes(0).delta.length).toBeGreaterThan(0);
  });
});
