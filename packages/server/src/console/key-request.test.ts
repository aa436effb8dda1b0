import { expect, test } from 'vitest';
import { keyQueryOf } from './key-request.ts';

const hosts = { hasTls: false, address: 's1.db.internal:7401', origins: ['https://proxy.example'] };
const headers = { host: '127.0.0.1:7401', 'flotilla-query': 'prefix=&after=00fF' };

test.each(['127.0.0.1:7401', '[::1]:7401', 'localhost:80', '10.0.0.1', hosts.address, 'proxy.example'])(
  'keys are served under the name %s',
  (host) => {
    expect(Object.fromEntries(keyQueryOf({ ...headers, host }, hosts))).toEqual({
      prefix: Uint8Array.of(),
      after: Uint8Array.of(0, 255),
    });
  },
);

test.each([
  'other.example:7401',
  '127.0.0.1.other.example',
  'localhost.other.example',
  'proxy.example:81',
  '',
])('the name "%s" needs TLS', (host) => {
  expect(() => keyQueryOf({ ...headers, host }, hosts)).toThrow(expect.objectContaining({ status: 403 }));
  expect(keyQueryOf({ ...headers, host }, { ...hosts, hasTls: true }).size).toBe(2);
});

test.each([undefined, 'key=6', 'key=zz'])('the query %s is rejected', (query) => {
  expect(() => keyQueryOf({ ...headers, 'flotilla-query': query }, hosts)).toThrow(
    expect.objectContaining({ status: 400 }),
  );
});
