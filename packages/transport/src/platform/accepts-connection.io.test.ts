import dns from 'node:dns/promises';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net, { type AddressInfo } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { acceptsConnection } from './accepts-connection.ts';

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

function errorOf(code: string, syscall: string): Error {
  return Object.assign(new Error(`${syscall} ${code}`), { code, syscall });
}

function resolveTo(...addresses: string[]): void {
  vi.spyOn(dns, 'lookup').mockResolvedValue(addresses.map((address) => ({ address })) as never);
}

function failConnections(code: string): void {
  vi.spyOn(net, 'connect').mockImplementation(() => new net.Socket().destroy(errorOf(code, 'connect')));
}

test('a listener at any address of a name is found, and a closed port is silent', async () => {
  const server = net.createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `s2.test:${(server.address() as AddressInfo).port}`;
  resolveTo('::1', '127.0.0.1');
  expect(await acceptsConnection(address)).toBe(true);
  await server[Symbol.asyncDispose]();
  expect(await acceptsConnection(address)).toBe(false);
});

test.each(['EHOSTUNREACH', 'EHOSTDOWN', 'ENETUNREACH', 'ETIMEDOUT'])('%s shows absence', async (code) => {
  failConnections(code);
  expect(await acceptsConnection('127.0.0.1:1')).toBe(false);
});

test('a machine that drops the attempts to connect is silent', async () => {
  vi.spyOn(net, 'connect').mockReturnValue(new net.Socket());
  vi.spyOn(AbortSignal, 'timeout').mockReturnValue(AbortSignal.timeout(1));
  expect(await acceptsConnection('127.0.0.1:1')).toBe(false);
});

test.each(['EMFILE', 'ENOBUFS', 'EPERM', 'EADDRNOTAVAIL', 'ECONNRESET'])('%s shows nothing', async (code) => {
  failConnections(code);
  await expect(acceptsConnection('127.0.0.1:1')).rejects.toThrow(
    `cannot tell whether anything still runs at 127.0.0.1:1 (connect ${code})`,
  );
});

test('a name that does not exist is silent, but a lookup that fails is not', async () => {
  const lookup = vi.spyOn(dns, 'lookup').mockRejectedValue(errorOf('EAI_AGAIN', 'getaddrinfo'));
  await expect(acceptsConnection('s2.test:1')).rejects.toThrow('repair DNS, or add s2.test');
  lookup.mockRejectedValue(errorOf('ENOTFOUND', 'getaddrinfo'));
  expect(await acceptsConnection('s2.test:1')).toBe(false);
  vi.spyOn(fs, 'openSync').mockImplementationOnce(() => {
    throw errorOf('EMFILE', 'open');
  });
  syncBuiltinESMExports();
  await expect(acceptsConnection('s2.test:1')).rejects.toThrow('EMFILE');
});
