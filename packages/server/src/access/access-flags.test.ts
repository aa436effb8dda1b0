import { expect, test } from 'vitest';
import { accessFlagsOf } from './access-flags.ts';

const plain = {
  id: 's1',
  insecure: false,
  tlsCa: undefined,
  tlsCert: undefined,
  tlsKey: undefined,
  tokenFile: undefined,
};

test('a store without TLS and tokens passes on only --insecure', () => {
  expect(accessFlagsOf(plain, 's3')).toEqual({ files: {}, others: [] });
  expect(accessFlagsOf({ ...plain, insecure: true }, 's3')).toEqual({ files: {}, others: ['--insecure'] });
});

test("paths take the other store's ID where they contain this store's as a word", () => {
  const files = {
    tlsCa: '/keys1/s10/ca.crt',
    tlsCert: '/c/s1.crt',
    tlsKey: '/s1/store-s1.key',
    tokenFile: '/t',
  };
  expect(accessFlagsOf({ ...plain, ...files, tlsPostQuantum: 'require' }, 's3')).toEqual({
    files: {
      '--tls-ca': '/keys1/s10/ca.crt',
      '--tls-cert': '/c/s3.crt',
      '--tls-key': '/s3/store-s3.key',
      '--token-file': '/t',
    },
    others: ['--tls-post-quantum', 'require'],
  });
});
