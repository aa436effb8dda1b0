import { expect, test } from 'vitest';
import { lacksTls } from './tls-errors.ts';

test.for([
  ['ERR_SSL_WRONG_VERSION_NUMBER', true],
  // Node.js 24.11.1 reports this code.
  ['ERR_SSL_PACKET_LENGTH_TOO_LONG', true],
  ['ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION', false],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', false],
  ['ECONNRESET', false],
] as const)('%s means that the other end has no TLS: %s', ([code, expected]) => {
  expect(lacksTls(Object.assign(new Error(), { code }))).toBe(expected);
});
