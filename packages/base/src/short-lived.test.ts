import { expect, test } from 'vitest';
import { Writer } from './codec.ts';
import { allocateShortLived } from './short-lived.ts';

test('arrays start zeroed and do not overlap', () => {
  const arrays = Array.from({ length: 200 }, (_, at) => {
    const bytes = allocateShortLived(13 * at);
    expect(bytes.length).toBe(13 * at);
    expect(bytes.every((byte) => byte === 0)).toBe(true);
    return bytes.fill(at);
  });
  for (const [at, bytes] of arrays.entries()) expect(bytes.every((byte) => byte === at)).toBe(true);
});

test('small writers share buffers, also after they have grown', () => {
  const buffers = new Set();
  for (let at = 0; at < 100; at++) {
    const out = new Writer(1, allocateShortLived);
    out.u8(at);
    out.u32(7);
    const bytes = out.take();
    expect([...bytes]).toEqual([at, 7, 0, 0, 0]);
    buffers.add(bytes.buffer);
  }
  expect(buffers.size).toBeLessThanOrEqual(2);
});
