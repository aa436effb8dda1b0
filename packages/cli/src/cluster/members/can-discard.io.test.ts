import dns from 'node:dns/promises';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { connector } from '../../framework/connect.ts';
import { runInProcess } from '../../testing/run-in-process.ts';
import { group, status, store } from '../../testing/status.ts';

vi.mock('node:timers/promises', async (original) => ({
  ...(await original<object>()),
  setTimeout: async () => {},
}));
afterEach(() => vi.restoreAllMocks());

test.each([
  { flag: '--down', down: ['s3'], leader: 's1' },
  { flag: '--lost-quorum', down: ['s2', 's3'], leader: '' },
])('can-discard $flag needs proof that the stores are silent', async ({ flag, down, leader }) => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const replicas = group(0).replicas.map((replica) =>
    down.includes(replica.storeId) ? { ...replica, role: 'unknown' as const } : replica,
  );
  const reported = status({
    stores: ['s1', 's2', 's3'].map((id) => ({ ...store(id, !down.includes(id)), address })),
    groups: [group(0, { leader, replicas })],
  });
  const database = { clusterId: 'c', admin: { status: async () => reported }, close: async () => {} };
  vi.spyOn(connector, 'open').mockImplementation(async ([endpoint]) => {
    if (endpoint === address) throw new Error('the handshake failed');
    return database as never;
  });
  const run = () => runInProcess(['can-discard', flag, ...down]);

  expect(await run()).toMatchObject({ code: 1, err: expect.stringContaining(`s3 at ${address}`) });
  await server[Symbol.asyncDispose]();
  expect(await run()).toMatchObject({ code: 0 });
  vi.spyOn(dns, 'lookup').mockRejectedValue(Object.assign(new Error('EAI_AGAIN'), { code: 'EAI_AGAIN' }));
  expect(await run()).toMatchObject({ code: 1, err: expect.stringContaining('cannot tell whether') });
});
