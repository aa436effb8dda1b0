import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { limitTlsWrites } from './tls-writes.ts';

const psk = randomBytes(32);
const ciphers = 'PSK+HIGH';

/** Returns both ends, and the length of each write that the server's socket encrypts. */
async function pair(): Promise<{ near: TLSSocket; far: TLSSocket; lengths: () => number[] }> {
  const server = createServer({ ciphers, pskCallback: () => psk }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const far = connect({
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    ciphers,
    pskCallback: () => ({ psk, identity: 'test' }),
    checkServerIdentity: () => undefined,
  });
  const [near] = (await once(server, 'secureConnection')) as [TLSSocket];
  onTestFinished(() => {
    for (const socket of [near, far]) socket.destroy();
    server.close();
  });
  const [single, several] = [vi.spyOn(near, '_write'), vi.spyOn(near as Required<TLSSocket>, '_writev')];
  limitTlsWrites(near);
  const lengths = (): number[] => [
    ...single.mock.calls.map(([chunk]) => chunk.length),
    ...several.mock.calls.map(([chunks]) => chunks.reduce((sum, { chunk }) => sum + chunk.length, 0)),
  ];
  return { near, far, lengths };
}

test('large writes arrive whole and in order, and none encrypts more than 64 KiB', async () => {
  const { near, far, lengths } = await pair();
  const parts = [
    [randomBytes(1_000_000), undefined],
    ['é'.repeat(70_000), 'utf8'],
    ['é'.repeat(70_000), 'latin1'],
    [Buffer.alloc(0), undefined],
    ...Array.from({ length: 300 }, () => [randomBytes(500), undefined] as const),
  ] as const;
  for (const [chunk, encoding] of parts) near.write(chunk, encoding);
  near.end();
  const sent = parts.map(([chunk, encoding]) => Buffer.from(chunk as string, encoding));
  expect((await buffer(far)).equals(Buffer.concat(sent))).toBe(true);
  expect(Math.max(...lengths())).toBe(65_536);
});

test('a write that its reader has not taken stays buffered, and ends with the socket', async () => {
  const { near, far } = await pair();
  const bytes = Buffer.alloc(64 * 2 ** 20);
  const ended = new Promise((resolve) => near.write(bytes, resolve));
  await once(far, 'readable');
  expect(near.writableLength).toBe(bytes.length);
  near.destroy();
  expect(await ended).toBeInstanceOf(Error);
});
