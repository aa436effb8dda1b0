import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from './connect.ts';
import { InvalidArgumentError, UnavailableError } from './errors.ts';
import { EVENT_CHANNEL } from './telemetry.ts';

test('real endpoints where nothing listens are named with the reason', async () => {
  const error = await connect('flotilla://127.0.0.1:1,127.0.0.1:2').catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(UnavailableError);
  expect((error as Error).message).toContain('127.0.0.1:1');
  expect((error as Error).message).toContain('127.0.0.1:2');
});

test('a program without WebAssembly gets as far as any other', async () => {
  vi.resetModules();
  vi.stubGlobal('WebAssembly', undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  const fresh = await import('./connect.ts');
  await expect(fresh.connect('127.0.0.1:1')).rejects.toMatchObject({ code: 'FLOTILLA_UNAVAILABLE' });
});

test('something that speaks another protocol on the port is a clear failure', async () => {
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

test('credentials that cannot be used are named before anything is dialled', async () => {
  const endpoints = '127.0.0.1:1';
  const key = 'no key';
  for (const [options, message] of [
    [{ token: 'two words' }, /^token: it must be letters/],
    [{ token: () => '\n' }, /^token: it must be letters/],
    [{ tls: { ca: 'no certificate' } }, /^tls: the certificate of the authority is not in PEM form/],
    [{ tls: () => ({ ca: new Uint8Array(10), key }) }, /^tls: the certificate of the authority is not/],
  ] as const) {
    const error = await connect({ endpoints, ...options }).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect((error as Error).message).toMatch(message);
  }
  // The end of the line belongs to the file, not to the token.
  const error = await connect({ endpoints, token: 'from-a-file\n' }).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(UnavailableError);
});

test('a connection that cannot be made is told on the channel of events', async () => {
  const events: unknown[] = [];
  const listen = (event: unknown): void => void events.push(event);
  subscribe(EVENT_CHANNEL, listen);
  await expect(connect('127.0.0.1:1')).rejects.toThrow();
  unsubscribe(EVENT_CHANNEL, listen);
  expect(events[0]).toMatchObject({ event: 'disconnected', address: '127.0.0.1:1' });
});
