import { Lane } from '@flotilla/ports';
import { compressorContract } from '@flotilla/ports/contract';
import { describe, expect, test } from 'vitest';
import { type CompressionOptions, FrameCompressor } from '../peers/compression.ts';
import { RunLengthCompressor, ZstdCompressor } from './compressors.ts';

compressorContract('ZstdCompressor', () => new ZstdCompressor());
compressorContract('RunLengthCompressor', () => new RunLengthCompressor());

const rules: CompressionOptions = {
  mode: 'auto',
  consensusBytesMin: 1000,
  bulkBytesMin: 100,
  bytesMax: 10_000,
};
const remote = '192.0.2.1:7401';

function compressor(changes: Partial<CompressionOptions> = {}): FrameCompressor {
  return new FrameCompressor(new RunLengthCompressor(), { ...rules, ...changes });
}

describe('peer frame compression', () => {
  test('a large repetitive body round-trips with its kind', () => {
    const body = new Uint8Array(2000).fill(3);
    const packed = compressor().compress(Lane.consensus, 16, body, remote);
    expect(packed?.length).toBeLessThan(100);
    expect(compressor().decompress(packed as Uint8Array)).toEqual({ kind: 16, body });
  });

  test('skips bodies below the lane threshold, above the limit, or sent to loopback', () => {
    expect(compressor().compress(Lane.consensus, 16, new Uint8Array(999), remote)).toBeUndefined();
    expect(compressor().compress(Lane.bulk, 33, new Uint8Array(999), remote)).toBeDefined();
    expect(compressor().compress(Lane.bulk, 33, new Uint8Array(10_001), remote)).toBeUndefined();
    expect(compressor().compress(Lane.bulk, 33, new Uint8Array(999), '127.0.0.1:7401')).toBeUndefined();
    expect(
      compressor({ mode: 'always' }).compress(Lane.bulk, 33, new Uint8Array(999), '127.0.0.1:7401'),
    ).toBeDefined();
    expect(compressor({ mode: 'off' }).compress(Lane.bulk, 33, new Uint8Array(999), remote)).toBeUndefined();
  });

  test('skips 32 frames after an incompressible body', () => {
    const one = compressor();
    const noise = Uint8Array.from({ length: 2000 }, (_, at) => (at * 7919) & 0xff);
    expect(one.compress(Lane.bulk, 33, noise, remote)).toBeUndefined();
    const body = new Uint8Array(2000);
    for (let count = 0; count < 32; count++)
      expect(one.compress(Lane.bulk, 33, body, remote)).toBeUndefined();
    expect(one.compress(Lane.bulk, 33, body, remote)).toBeDefined();
  });
});
