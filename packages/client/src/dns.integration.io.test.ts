import dns from 'node:dns';
import { afterEach, expect, test, vi } from 'vitest';
import { connect } from './connect.ts';

const endpoints = ['a.test:7401', 'b.test:7401'];

afterEach(() => {
  vi.restoreAllMocks();
});

test.each([50, 60_000])(
  'names a silent DNS server, with a timeout of %i ms',
  async (connectTimeoutMs) => {
    vi.spyOn(dns, 'lookup').mockImplementation(() => {});
    await expect(connect({ endpoints, connectTimeoutMs })).rejects.toThrow(
      /the DNS lookup of [ab].test got no answer.*DNS server of this machine/,
    );
  },
  60_000,
);

test('names a failed DNS lookup', async () => {
  const lookup = (host: string, _options: object, done: (error: Error) => void): void =>
    void setImmediate(
      done,
      Object.assign(new Error(`getaddrinfo EAI_AGAIN ${host}`), { syscall: 'getaddrinfo' }),
    );
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  await expect(connect({ endpoints })).rejects.toThrow(
    'the DNS lookup failed (getaddrinfo EAI_AGAIN a.test)',
  );
});
