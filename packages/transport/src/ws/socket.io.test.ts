import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { until } from '../../contract/real-lab.ts';
import { WsNetwork } from './network.ts';

test('counts the bytes of a partially received message', async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const { promise: opened, resolve: onOpen } = Promise.withResolvers<void>();
  const onMessage = vi.fn();
  const socket = new WsNetwork().dial(`127.0.0.1:${port}`, '/peer', { onOpen, onMessage, onClose: () => {} });
  onTestFinished(() => socket.terminate());
  const [other] = (await once(server, 'connection')) as [WebSocket];
  await opened;
  const before = socket.receivedBytes ?? 0;
  other.send(new Uint8Array(1000), { fin: false });
  await until(() => (socket.receivedBytes ?? 0) >= before + 1000);
  expect(onMessage).not.toHaveBeenCalled();
});
