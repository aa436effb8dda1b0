import { describe, expect, it } from 'vitest';
import { ValueCells } from './value-cells.ts';

const MIB = 2 ** 20;

/** Adds values of varying lengths, each filled with one byte, and returns functions that find them. */
function fill(cells: ValueCells, bytes: number, salt: number): (() => Uint8Array)[] {
  const views: (() => Uint8Array)[] = [];
  while (cells.bytes < bytes) {
    const length = 1 + ((views.length * 7_919) % 9_000);
    const cell = cells.add(new Uint8Array(length).fill(views.length + salt));
    views.push(() => cells.view(cell, length));
  }
  return views;
}

function wrongValues(views: readonly (() => Uint8Array)[], salt: number): number {
  const isIntact = (value: Uint8Array, at: number): boolean =>
    value.length > 0 && value.every((byte) => byte === (at + salt) % 256);
  return views.filter((view, at) => !isIntact(view(), at)).length;
}

describe.each([
  ['no size', undefined],
  ['a size that is not a whole number of chunks', 1.1 * MIB],
  ['a size above the largest region', 64 * MIB],
])('cells that expect %s', (_, expectedBytes) => {
  it('keep their values across regions, also after they were cleared', () => {
    const cells = new ValueCells(expectedBytes);
    for (const [salt, bytes] of [6 * MIB, MIB / 8, 8 * MIB].entries()) {
      expect(wrongValues(fill(cells, bytes, salt), salt)).toBe(0);
      cells.clear();
      expect(cells.bytes).toBe(0);
    }
  });

  it('free all but their first chunks without a garbage collection', () => {
    const cells = new ValueCells(expectedBytes);
    const buffers = new Set(fill(cells, 8 * MIB, 0).map((view) => view().buffer));
    const allocated = (): number => [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
    expect(allocated()).toBeGreaterThanOrEqual(8 * MIB);
    cells.clear();
    expect(allocated()).toBe(MIB);
  });
});

it('a small table reuses its memory after it was cleared', () => {
  const cells = new ValueCells(64 * MIB);
  const buffersOfFill = (): ArrayBufferLike[] => fill(cells, MIB / 2, 0).map((view) => view().buffer);
  const first = new Set(buffersOfFill());
  cells.clear();
  expect(buffersOfFill().filter((buffer) => !first.has(buffer))).toHaveLength(0);
});
