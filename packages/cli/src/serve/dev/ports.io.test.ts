import { Server } from 'node:net';
import { expect, test, vi } from 'vitest';
import { checkPortsFree } from './ports.ts';

test.each([
  ['EADDRNOTAVAIL', 'Set --host'],
  ['EADDRINUSE', 'Free the ports'],
])('after %s, the advice is "%s"', async (code, advice) => {
  using listen = vi.spyOn(Server.prototype, 'listen');
  listen.mockImplementation(function (this: Server) {
    this.emit('error', Object.assign(new Error(code), { code }));
    return this;
  });
  await expect(checkPortsFree(['192.0.2.1:7401'])).rejects.toThrow(advice);
});
