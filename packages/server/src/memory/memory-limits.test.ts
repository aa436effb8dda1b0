import { expect, test } from 'vitest';
import { ConnectionMemory } from './connection-memory.ts';
import { GarbageLimit } from './garbage-limit.ts';

test('garbage is collected once buffers have grown while little memory remains', () => {
  const limit = new GarbageLimit(1_600);
  const samples = [
    [100, 1_500, false],
    [199, 1_500, false],
    [900, 1_199, false],
    [900, 1_200, true],
    [900, 1_500, false],
    [300, 1_500, false],
    [400, 1_500, true],
  ] as const;
  for (const [buffers, used, isReached] of samples)
    expect(limit.isReached(buffers, () => used)).toBe(isReached);
});

test('connections are refused at their share of the memory, and sooner with TLS', () => {
  const [plaintext, tls] = [new ConnectionMemory(2 ** 20, false), new ConnectionMemory(2 ** 20, true)];
  expect([plaintext.refusal(16), tls.refusal(15)]).toEqual([undefined, undefined]);
  expect(tls.refusal(16)).toMatchObject({ status: 503, text: expect.stringContaining('allows 16 client') });
});
