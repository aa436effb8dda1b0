import { EMPTY_BYTES, Xxh64 } from '@flotilla/base';
import { MoveAnswer, type MoveStepResult, MoveStepStatus, sealDelta, sealPage } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { type Chunk, type CopyPosition, chunkOfDelta, chunkOfPage } from './chunks.ts';
import { CopyPipeline } from './copy-pipeline.ts';

const hasher = new Xxh64();
const move = { moveId: 17, shard: 4 };
const at = (name: number): Uint8Array => (name === 0 ? EMPTY_BYTES : Uint8Array.of(1, name));
const position = (name: number, pos = 10, isComplete = false): CopyPosition => ({
  cursor: at(name),
  isComplete,
  pos,
});

function page(from: number, next: number, fields: Partial<Parameters<typeof sealPage>[0]> = {}): Uint8Array {
  const head = { ...move, cursor: at(from), view: 10, next: at(next), isLast: next === 0 };
  return sealPage({ ...head, items: new Uint8Array(100), ...fields }, hasher);
}

function delta(from: number, to: number, fields: Partial<Parameters<typeof sealDelta>[0]> = {}): Uint8Array {
  return sealDelta({ ...move, from, to, items: new Uint8Array(50), ...fields }, hasher);
}

function chunk(from: number, next: number): Chunk {
  const found = chunkOfPage(page(from, next), position(from), move, hasher);
  if (typeof found === 'string') throw new Error(found);
  return found;
}

function staged(after: CopyPosition): MoveStepResult {
  return { status: MoveStepStatus.answered, outcome: { answer: MoveAnswer.staged, ...after } };
}

describe('a response from the source', () => {
  test('is accepted if it starts where the copy ends', () => {
    expect(chunkOfPage(page(3, 5), position(3), move, hasher)).toMatchObject({ after: position(5) });
    expect(chunkOfPage(page(3, 0), position(3), move, hasher)).toMatchObject({
      after: { isComplete: true, pos: 10 },
    });
    expect(chunkOfDelta(delta(10, 14), position(3), move, hasher)).toMatchObject({ after: position(3, 14) });
    expect(chunkOfDelta(delta(7, 14), position(3), move, hasher)).toMatchObject({ after: position(3, 14) });
  });

  test.each([
    ['a page at another cursor', page(2, 5)],
    ['a page that is too old', page(3, 5, { view: 9 })],
    ['a page of another move', page(3, 5, { moveId: 18 })],
    ['a page of another shard', page(3, 5, { shard: 5 })],
  ])('is rejected if it is %s', (_what, bytes) => {
    expect(chunkOfPage(bytes, position(3), move, hasher)).toBe('misfit');
  });

  test.each([
    ['begin later', delta(11, 14)],
    ['end where the copy is', delta(7, 10)],
    ['belong to another move', delta(10, 14, { moveId: 18 })],
    ['belong to another shard', delta(10, 14, { shard: 5 })],
  ])('is rejected if its changes %s', (_what, bytes) => {
    expect(chunkOfDelta(bytes, position(3), move, hasher)).toBe('misfit');
  });

  test('is corrupt if a bit is flipped or a byte is missing', () => {
    const intact = page(3, 5);
    for (let byte = 0; byte < intact.length; byte += 7) {
      const bytes = intact.slice();
      bytes[byte] = (bytes[byte] as number) ^ 0x10;
      expect(chunkOfPage(bytes, position(3), move, hasher)).toBe('corrupt');
    }
    expect(chunkOfPage(intact.subarray(0, intact.length - 1), position(3), move, hasher)).toBe('corrupt');
    expect(chunkOfPage(EMPTY_BYTES, position(3), move, hasher)).toBe('corrupt');
    expect(chunkOfDelta(EMPTY_BYTES, position(3), move, hasher)).toBe('corrupt');
  });
});

describe('the copy pipeline', () => {
  test('continues from its last chunk', () => {
    const pipeline = new CopyPipeline();
    for (let next = 1; next <= 4; next++) {
      expect(pipeline.end(position(0))).toEqual(position(next - 1));
      pipeline.add(chunk(next - 1, next));
    }
    expect(pipeline.length).toBe(4);
  });

  test.each<[string, MoveStepResult]>([
    ['was not proposed', { status: MoveStepStatus.overloaded, retryAfterMs: 50 }],
    ['may be lost', { status: MoveStepStatus.unknown }],
    ['changed nothing', staged(position(0))],
    ['finds the copy deleted', { status: MoveStepStatus.answered, outcome: { answer: MoveAnswer.stale } }],
  ])('drains and continues from the applied state when a chunk %s', (_what, reply) => {
    const pipeline = new CopyPipeline();
    const [first, second] = [chunk(0, 1), chunk(1, 2)];
    pipeline.add(first);
    pipeline.add(second);
    expect(pipeline.settled(first, reply)).toBe(false);
    expect(pipeline.end(position(0))).toBeUndefined();
    pipeline.settled(second, staged(position(0)));
    expect(pipeline.length).toBe(0);
    expect(pipeline.end(position(0))).toEqual(position(0));
  });

  test('drains when the copy restarts', () => {
    const pipeline = new CopyPipeline();
    const old = chunk(0, 1);
    pipeline.add(old);
    pipeline.reset();
    expect(pipeline.end(position(0, 50))).toBeUndefined();
    pipeline.settled(old, staged(position(0, 50)));
    expect(pipeline.end(position(0, 50))).toEqual(position(0, 50));
  });
});
