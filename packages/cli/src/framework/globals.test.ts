import { expect, test } from 'vitest';
import { readGlobals } from './globals.ts';

test('an empty variable counts as unset', () => {
  const names = ['ENDPOINTS', 'TLS_CA', 'TLS_CERT', 'TLS_KEY', 'TOKEN_FILE'];
  const empty = Object.fromEntries(names.map((name) => [`FLOTILLA_${name}`, '']));
  expect(readGlobals({}, empty)).toEqual(readGlobals({}, {}));
});

test('a secret passed as a path is rejected without being echoed', () => {
  const advice = 'this looks like file contents rather than a path: write it to a file and pass the path';
  const key = '-----BEGIN PRIVATE KEY----- secret';
  expect(() => readGlobals({ tlsCa: 'ca.crt', tlsKey: key }, {})).toThrow(
    new RegExp(`^--tls-key: ${advice}$`),
  );
  for (const name of ['TLS_CA', 'TLS_CERT', 'TLS_KEY', 'TOKEN_FILE']) {
    const environment = { [`FLOTILLA_${name}`]: 'secret\nsecret' };
    expect(() => readGlobals({}, environment)).toThrow(new RegExp(`^FLOTILLA_${name}: ${advice}$`));
  }
});

test('a stale read uses the default maximum age unless one is given', () => {
  expect(readGlobals({ read: 'stale' }, {}).read).toEqual({ read: 'stale' });
  expect(readGlobals({ read: 'stale=2s' }, {}).read).toEqual({ read: 'stale', maxAge: 2_000 });
});
