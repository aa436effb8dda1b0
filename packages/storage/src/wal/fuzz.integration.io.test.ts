import { join } from 'node:path';
import { must, Prng, VirtualTime, Xxh64 } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { beforeAll, expect, test } from 'vitest';
import { firstSeed } from '../../../../test/support/seeds.ts';
import { temporaryDirectory } from '../lmdb/test-harness.ts';
import { BLOCK_BYTES, FRAME_HEADER_BYTES, unlessInvalid } from './frame.ts';
import type { LogGroup } from './log-group.ts';
import { readPayload } from './records.ts';
import { type RecoveredLog, recoverLog } from './recovery.ts';
import { segmentsIn } from './segment-source.ts';
import { commit, entriesOf, openLog, replicaOf } from './test-harness.ts';

type Files = Map<number, Uint8Array>;

const ROUNDS = 600;
const hasher = new Xxh64();
/** Under this hasher every checksum matches, so that changed bytes reach the decoders. */
const blindHasher: Hasher = { hash: () => 0, high: 0, low: 0 };

/** A closed log with truncations, compactions, resets, moved batches and recycled files. */
async function written(using: Hasher): Promise<Files> {
  const random = new Prng(firstSeed);
  const directory = temporaryDirectory();
  const path = join(directory.path, 'wal');
  const options = {
    timers: new VirtualTime(),
    hasher: using,
    segmentBytes: 8 * BLOCK_BYTES,
    mayGrow: () => false,
  };
  const store = await openLog(path, options);
  const groups = [1, 2, 3].map((gid) => ({ gid, incarnation: 1 }));
  await commit(
    store,
    ...groups.map((group) => ({ group, replica: replicaOf(group), entries: entriesOf(1, 3) })),
  );
  for (let term = 2; term < 100; term++) {
    const group = must(groups[random.below(2)], 'a group');
    if (random.chance(0.05)) await commit(store, { group, replica: replicaOf(group, { generation: term }) });
    const { first, last } = store.span(group);
    const from = Math.max(first, last + 1 - random.below(2));
    await commit(store, {
      group,
      entries: entriesOf(from, from + random.below(3), term, random.below(random.chance(0.2) ? 4_000 : 50)),
      hardState: { term, vote: 1, commit: 0 },
      compactTo: Math.max(0, from - 8),
    });
  }
  await store.close();
  const source = segmentsIn(path);
  const files = new Map(source.numbers.map((number) => [number, source.read(number).bytes]));
  directory.remove();
  return files;
}

function recover(files: Files, using: Hasher): RecoveredLog {
  const read = (number: number) => ({ bytes: must(files.get(number), 'a file'), unreadable: [] });
  return recoverLog({ numbers: [...files.keys()], read, readAgain: read }, using);
}

function contentsOf(files: Files, { record, hardState, batches }: LogGroup): string {
  const payloads = batches.map(({ first, count, term, segment, offset, bytes }) => [
    first,
    count,
    term,
    hasher.hash(must(files.get(segment), 'a file').subarray(offset, offset + bytes)),
  ]);
  return JSON.stringify([record, hardState, payloads]);
}

/** Returns a copy with one fault. Most small changes go to the edges of a block, where the headers are. */
function withFault(files: Files, random: Prng, kinds: number): Files {
  const pick = (): [number, Uint8Array] => must([...files][random.below(files.size)], 'a file');
  const [number, original] = pick();
  const file = original.slice();
  const block = random.below(Math.ceil(file.length / BLOCK_BYTES) || 1) * BLOCK_BYTES;
  const edge = random.below(4 * FRAME_HEADER_BYTES);
  const at =
    block +
    must([edge, edge, BLOCK_BYTES - 1 - edge, random.below(BLOCK_BYTES)][random.below(4)], 'an offset');
  const changed = new Map(files).set(number, file);
  const kind = random.below(kinds);
  if (kind === 0) file[at] = (file[at] ?? 0) ^ (1 << random.below(8));
  else if (kind === 1) file.fill(random.chance(0.5) ? 0xff : random.u32(), at, at + 1 + random.below(16));
  else if (kind === 2) file.fill(0, at - (at % 512), at - (at % 512) + 512);
  else if (kind === 3) file.fill(0, block, block + BLOCK_BYTES);
  else if (kind === 4) {
    // A misdirected or lost write.
    const [, source] = pick();
    const from = random.chance(0.5) ? block : random.below(8) * BLOCK_BYTES;
    file.subarray(block).set(source.subarray(from, from + Math.min(BLOCK_BYTES, file.length - block)));
  } else if (kind === 5) changed.set(number, file.subarray(0, at));
  else if (files.size > 1) changed.delete(number);
  return changed;
}

let intact: Files;
beforeAll(async () => {
  intact = await written(hasher);
});

function expectNoWrongAnswer(kinds: number): Set<string> {
  const random = new Prng(firstSeed).fork(`kinds ${kinds}`);
  const expected = new Map(
    recover(intact, hasher).groups.map(({ log }) => [log.text, contentsOf(intact, log)]),
  );
  const outcomes = new Set<string>();
  for (let round = 0; round < ROUNDS; round++) {
    const files = withFault(intact, random, kinds);
    const { problems, groups } = recover(files, hasher);
    const sound = groups.filter(({ log }) => log.corruption === undefined);
    outcomes.add(problems.length > 0 ? 'log' : sound.length < groups.length ? 'group' : 'harmless');
    if (problems.length > 0) continue;
    expect(groups.length, `round ${round}`).toBe(expected.size);
    for (const { log } of sound)
      expect(contentsOf(files, log), `round ${round}`).toBe(expected.get(log.text));
  }
  return outcomes;
}

test('a flipped bit affects at most one group, and never changes a log', () => {
  expect(expectNoWrongAnswer(1)).toEqual(new Set(['harmless', 'group']));
});

test('changed bytes, blocks and files are detected or harmless', () => {
  expect(expectNoWrongAnswer(7)).toEqual(new Set(['harmless', 'group', 'log']));
});

test('arbitrary contents under valid checksums give a consistent index or a report', async () => {
  const random = new Prng(firstSeed).fork('blind');
  const original = await written(blindHasher);
  for (let round = 0; round < ROUNDS; round++) {
    let files = original;
    for (let faults = 1 + random.below(6); faults > 0; faults--)
      files = withFault(files, random, round % 4 ? 2 : 7);
    for (const { log } of recover(files, blindHasher).groups) {
      if (log.corruption !== undefined) continue;
      let next = log.first;
      for (const batch of log.batches) {
        const payload = must(files.get(batch.segment), 'a file').subarray(
          batch.offset,
          batch.offset + batch.bytes,
        );
        const count = unlessInvalid(() => readPayload(payload, batch))?.length ?? batch.count;
        expect([payload.length, count, batch.first <= next], `round ${round}`).toEqual([
          batch.bytes,
          batch.count,
          true,
        ]);
        next = batch.first + batch.count;
      }
      expect(next - 1, `round ${round}`).toBe(log.last);
    }
  }
});
