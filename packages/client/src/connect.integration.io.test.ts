import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from './connect.ts';
import { InvalidArgumentError, UnavailableError } from './errors.ts';
import { EVENT_CHANNEL } from './telemetry.ts';

test('the error names each unreachable endpoint', async () => {
  const error = await connect('flotilla://127.0.0.1:1,127.0.0.1:2').catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(UnavailableError);
  expect((error as Error).message).toContain('127.0.0.1:1');
  expect((error as Error).message).toContain('127.0.0.1:2');
});

test('connect does not require WebAssembly', async () => {
  vi.resetModules();
  vi.stubGlobal('WebAssembly', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  const fresh = await import('./connect.ts');
  await expect(fresh.connect('127.0.0.1:1')).rejects.toMatchObject({ code: 'FLOTILLA_UNAVAILABLE' });
});

test('an endpoint that uses another protocol fails with a clear error', async () => {
  const server = createServer((socket) => {
    socket.on('error', () => {}).resume();
    socket.end('SSH-2.0-OpenSSH_9.9\r\n');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  const port = typeof address === 'object' ? address?.port : 0;
  const error = await connect({ endpoints: [`127.0.0.1:${port}`] }).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(UnavailableError);
  expect((error as Error).message).toContain(`127.0.0.1:${port}`);
  await new Promise((resolve) => server.close(resolve));
});

test('invalid credentials are rejected before dialling', async () => {
  const endpoints = '127.0.0.1:1';
  const key = 'no key';
  for (const [options, message] of [
    [{ token: 'two words' }, /^token: must be non-empty printable ASCII/],
    [{ token: () => '\n' }, /^token: must be non-empty printable ASCII/],
    [{ token: () => Promise.resolve('secret') as never }, /^token: a promise is not supported/],
    [{ token: () => Buffer.from('secret') as never }, /^token: must be a string, not bytes/],
    [{ token: () => undefined as never }, /^token: must be a string, not undefined/],
    [{ tls: () => Promise.resolve({ ca: '' }) as never }, /^tls: a promise is not supported/],
    [{ tls: { key } as never }, /^tls: ca is missing/],
    [{ tls: { ca: 'no certificate' } }, /^tls: the CA certificate is not in PEM form/],
    [{ tls: () => ({ ca: new Uint8Array(10), key }) }, /^tls: the CA certificate is not/],
  ] as const) {
    const error = await connect({ endpoints, ...options }).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect((error as Error).message).toMatch(message);
  }
  // A trailing newline is not part of the token.
  const error = await connect({ endpoints, token: 'from-a-file\n' }).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(UnavailableError);
});

test('a failed connection is published on the event channel', async () => {
  const events: unknown[] = [];
  const listen = (event: unknown): void => void events.push(event);
  subscribe(EVENT_CHANNEL, listen);
  await expect(connect('127.0.0.1:1')).rejects.toThrow();
  unsubscribe(EVENT_CHANNEL, listen);
  expect(events[0]).toMatchObject({ event: 'disconnected', address: '127.0.0.1:1' });
});

test('timeout limits connect, and the error names the caller', async () => {
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    silent.close();
  });
  const endpoints = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  async function caller(): Promise<void> {
    await connect({ endpoints, timeout: 70 });
  }
  await expect(caller()).rejects.toMatchObject({
    message: expect.stringContaining('70 ms'),
    stack: expect.stringMatching(/at (async )?caller /),
  });
  await expect(connect({ endpoints, timeout: 0 })).rejects.toThrow('timeout must be a whole number');
});
