import { type AddressInfo, Server } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { serveReadiness } from './readiness.ts';

test('serves on IPv4 if the kernel has no IPv6', async () => {
  using listen = vi.spyOn(Server.prototype, 'listen');
  listen.mockImplementationOnce(function (this: Server) {
    process.nextTick(() => this.emit('error', Object.assign(new Error('no IPv6'), { code: 'EAFNOSUPPORT' })));
    return this;
  });
  onTestFinished(await serveReadiness({ FLOTILLA_READINESS_ADDRESS: '[::]:0' }, () => true));
  const { address, port } = (listen.mock.contexts[0] as Server).address() as AddressInfo;
  expect(address).toBe('0.0.0.0');
  expect((await fetch(`http://127.0.0.1:${port}/readyz`)).status).toBe(200);
});
