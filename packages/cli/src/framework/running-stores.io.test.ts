import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { ClusterMismatchError } from '@flotilla/client';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { connector } from './connect.ts';
import type { Access } from './globals.ts';
import { findRunning } from './running-stores.ts';

afterEach(() => vi.restoreAllMocks());

/** Closes each connection at once, as a store with TLS does to a client without it. */
async function listen(): Promise<{ server: Server; address: string }> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { server, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

test('whatever accepts a connection counts as running, unless it proves another cluster ID', async () => {
  const { server, address } = await listen();
  const find = (): Promise<string | undefined> =>
    findRunning([{ storeId: 's2', address }], 'one', {} as Access);
  expect(await find()).toBe(`s2 at ${address}`);
  vi.spyOn(connector, 'open').mockRejectedValueOnce(new ClusterMismatchError('another cluster'));
  expect(await find()).toBeUndefined();
  await server[Symbol.asyncDispose]();
  expect(await find()).toBeUndefined();
});
