import { Prng, type Reader, Writer, Xxh64 } from '@flotilla/base';
import { MemoryStore } from '@flotilla/ports/testing';
import { MoveAnswer, sessionLimits } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { prepareBatch } from '../commands/prepare.ts';
import { DataGroup } from '../data-group.ts';
import { readShardNames } from '../shards/shard-record.ts';
import { digestsOf } from '../testing/contents.ts';
import { Move } from '../testing/move.ts';
import { bytes, KvRig, PREFIX } from '../testing/rig.ts';
import { encode, Workload } from '../testing/workload.ts';

// Replays the logs of a move's source and target on replicas that restart, install snapshots or crash at any
// point. All replicas must return the same results and hold identical bytes.

const SHARDS = [0, 1];

class RecordingRig extends KvRig {
  readonly log: Uint8Array[] = [];

  override apply(entry: Uint8Array): Reader {
    this.log.push(entry.slice());
    return super.apply(entry);
  }
}

/**
 * Records the logs of three moves of shard 0: one cancelled, one whose import restarts, and one back to the
 * source.
 */
function record(seed: number): readonly RecordingRig[] {
  const random = new Prng(seed);
  const a = new RecordingRig({ gid: 7 });
  const b = new RecordingRig({ gid: 8 });
  for (const shard of SHARDS) a.activate(shard, 1);
  const workload = new Workload(random.fork('workload'), SHARDS);
  const write = (rig: KvRig, count: number): void => {
    for (let left = random.below(count); left > 0; left--) {
      if (random.chance(0.3)) for (const each of [a, b]) each.now += random.below(3000);
      if (random.chance(0.02)) for (const each of [a, b]) each.now += sessionLimits.life / 2;
      const entry = encode(workload.batch(rig.now));
      expect(prepareBatch(entry, rig.now)).toBeUndefined();
      rig.apply(entry);
      const expiryEntry = random.chance(0.2) ? rig.group.timeEntry(rig.now) : undefined;
      if (expiryEntry !== undefined) rig.apply(expiryEntry);
      if (random.chance(0.1)) rig.group.flush();
    }
  };
  write(a, 60);
  const cancelled = new Move(a, b, { moveId: 10 });
  cancelled.begin();
  write(a, 30);
  cancelled.importPage();
  write(a, 10);
  cancelled.cancel();
  write(a, 10);
  cancelled.abort();
  const there = new Move(a, b, { moveId: 11 });
  there.begin();
  write(a, 30);
  there.copy();
  write(a, 30);
  there.trim(there.sourceShard.revision - 1);
  write(a, 10);
  there.beginImport(there.sourceShard.openExport?.r0 ?? 0);
  there.copy();
  write(a, 20);
  there.catchUp();
  write(a, 5);
  expect(there.finish()).toEqual({ answer: MoveAnswer.active });
  write(b, 20);
  const back = new Move(b, a, { moveId: 12, epoch: 2 });
  if (random.chance(0.5)) there.forget();
  back.begin();
  write(a, 10);
  expect(back.copy()).toBeGreaterThan(0);
  write(b, 20);
  expect(back.finish()).toEqual({ answer: MoveAnswer.active });
  back.forget();
  write(a, 10);
  return [a, b];
}

class Replica {
  readonly name: string;
  readonly gid: number;
  readonly rowCacheBytes: number;
  store: MemoryStore = new MemoryStore();
  prefix: Uint8Array = bytes('replica-0000-');
  group: DataGroup;

  constructor(name: string, gid: number, rowCacheBytes = 1 << 20) {
    this.name = name;
    this.gid = gid;
    this.rowCacheBytes = rowCacheBytes;
    this.group = this.open();
  }

  open(): DataGroup {
    const { gid, store, prefix, rowCacheBytes } = this;
    const group = new DataGroup({ gid, store, prefix, hasher: new Xxh64(), shardCount: 4, rowCacheBytes });
    group.load();
    return group;
  }

  restart(): void {
    this.group.flush();
    this.group = this.open();
  }

  /** Simulates a snapshot by copying the raw items to another store under another prefix. */
  reinstall(name: string): void {
    this.group.flush();
    const prefix = bytes(`replica-${name}-`);
    const store = new MemoryStore();
    for (const [key, value] of this.store.dump(this.prefix))
      store.put(Uint8Array.of(...prefix, ...key), value);
    this.store = store;
    this.prefix = prefix;
    this.group = this.open();
  }

  dump(): string[] {
    this.group.flush();
    return this.store.dump(this.prefix).map(([key, value]) => `${key.toHex()} ${value.toHex()}`);
  }
}

describe.each([1, 2, 3, 4, 5, 6])('replicas of groups between which a shard moves (seed %i)', (seed) => {
  test.each([0, 1])('hold the same bytes after restarts and snapshots at any point (group %i)', (which) => {
    const recorded = record(seed)[which] as RecordingRig;
    const random = new Prng(seed).fork('faults');
    const { gid } = recorded;
    const steady = new Replica('steady', gid);
    const alwaysRestarted = new Replica('restless', gid);
    const restarted = new Replica('restarted', gid);
    const moved = new Replica('moved', gid);
    const small = new Replica('small', gid, 1);
    const all = [steady, alwaysRestarted, restarted, moved, small];
    recorded.log.forEach((entry, at) => {
      const results: string[] = [];
      for (const one of all) {
        const out = one === steady || random.chance(0.5) ? new Writer(256) : undefined;
        one.group.apply(at + 1, entry.slice(), out);
        if (out !== undefined) results.push(out.finish().toHex());
      }
      expect(new Set(results).size, `results of entry ${at + 1}`).toBe(1);
      alwaysRestarted.restart();
      if (random.chance(0.1)) restarted.restart();
      if (random.chance(0.1)) moved.reinstall(String(1000 + at));
      if (random.chance(0.3)) small.group.flush();
      if (random.chance(0.1)) {
        small.group.flush();
        small.group.durable(at + 1 - random.below(3));
      }
      if (at % 20 !== 0 && at + 1 < recorded.log.length) return;
      for (const one of all) {
        one.group.flush();
        one.group.durable(at + 1);
      }
      const expected = steady.dump();
      for (const one of all) {
        expect(one.dump(), `${one.name} at ${at + 1}`).toEqual(expected);
        expect([...one.group.shards()], one.name).toEqual([...steady.group.shards()]);
        for (const shard of SHARDS) expect(one.group.digest(shard)).toEqual(steady.group.digest(shard));
      }
    });
    expect(steady.dump()).toEqual(recordedDump(recorded));
    for (const shard of SHARDS) {
      const digest = recorded.group.digest(shard);
      if (digest !== undefined) expect(digest).toEqual(digestsOf(recorded, shard));
    }
  });

  test.each([0, 1])('hold the same bytes after crashes that lose non-durable state (group %i)', (which) => {
    const recorded = record(seed)[which] as RecordingRig;
    const random = new Prng(seed).fork('crashes');
    const { log, gid } = recorded;
    const survivor = new Replica('survivor', gid);
    for (let at = 0; at < log.length;) {
      const slice = 1 + random.below(15);
      // This replica writes to a copy of the store, so its writes and deletes are lost.
      const doomed = new Replica('doomed', gid);
      for (const [key, value] of survivor.store.dump(new Uint8Array(0))) doomed.store.put(key, value);
      doomed.group = doomed.open();
      for (let ahead = at; ahead < Math.min(log.length, at + slice + 5); ahead++) {
        doomed.group.apply(ahead + 1, (log[ahead] as Uint8Array).slice(), undefined);
      }
      survivor.group = survivor.open();
      for (let left = slice; left > 0 && at < log.length; left--, at++) {
        survivor.group.apply(at + 1, (log[at] as Uint8Array).slice(), undefined);
      }
      survivor.group.flush();
      if (random.chance(0.5)) survivor.group.durable(at);
    }
    survivor.restart();
    expect(survivor.dump()).toEqual(recordedDump(recorded));
  });
});

function recordedDump(recorded: RecordingRig): string[] {
  recorded.group.flush();
  recorded.group.durable(recorded.index);
  return recorded.dump();
}

describe('a shard record', () => {
  test('exposes its referenced generations and its complete copy', () => {
    const move = new Move(KvRig.serving([0], { gid: 7 }), new KvRig({ gid: 8 }));
    const namesOf = (rig: KvRig): unknown => {
      rig.group.flush();
      const record = rig.store.dump(PREFIX).find(([key]) => key[0] === 0xff && key[10] === 2);
      return record === undefined ? undefined : readShardNames(record[1]);
    };
    move.source.put('a', 'x');
    expect(namesOf(move.source)).toEqual({ copies: [1], content: 1, revision: 1 });
    expect(namesOf(move.target)).toBeUndefined();
    move.begin();
    const exportedAt = move.source.index;
    const importedAt = move.target.index;
    expect(namesOf(move.source)).toEqual({ copies: [1, exportedAt], content: 1, revision: 1 });
    expect(namesOf(move.target)).toEqual({ copies: [importedAt], content: undefined, revision: 0 });
    move.copy();
    move.freeze();
    expect(namesOf(move.source)).toEqual({ copies: [1, exportedAt], content: 1, revision: 1 });
    move.activate();
    expect(namesOf(move.target)).toEqual({ copies: [importedAt], content: importedAt, revision: 1 });
    move.forget();
    expect(namesOf(move.source)).toEqual({ copies: [], content: undefined, revision: 0 });
  });
});
