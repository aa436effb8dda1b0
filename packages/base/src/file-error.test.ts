import { expect, test } from 'vitest';
import { fileProblemOf } from './file-error.ts';

const wrapped = (fields: object): Error => new Error('failed', { cause: Object.assign(new Error(), fields) });

test.each([
  { code: 'EPERM', syscall: 'connect', address: '10.0.0.1', port: 7401 },
  { code: 'EMFILE', syscall: 'connect', address: '::1', port: 9000 },
  { code: 'EACCES', syscall: 'listen', address: '127.0.0.1', port: 80 },
  { code: 'EMFILE', syscall: 'getaddrinfo', hostname: 'localhost' },
])('$code from $syscall on the network is not about a file', (fields) => {
  expect(fileProblemOf(wrapped(fields))).toBeUndefined();
});

test.each([
  { code: 'EMFILE', syscall: 'open', path: 'ca.crt' },
  { code: 'EPERM', syscall: 'write' },
  { code: 'EACCES', syscall: 'listen', address: '/data/lock.sock', port: -1 },
  { code: 'EMFILE', syscall: 'listen', address: '\0lock', port: -1 },
])('$code from $syscall is about a file', (fields) => {
  expect(fileProblemOf(wrapped(fields))?.code).toBe(fields.code);
});
