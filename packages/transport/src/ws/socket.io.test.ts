import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import type { Listener } from '@flotilla/ports';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { until } from '../../contract/real-lab.ts';
import { WsNetwork } from './network.ts';
import { SMALL_MESSAGE_BYTES_MAX } from './small-frame.ts';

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

test('small and large messages arrive whole and in order in both directions, before the close', async () => {
  const lengths = [0, 1, 125, 70_000, 126, 127, SMALL_MESSAGE_BYTES_MAX + 1, SMALL_MESSAGE_BYTES_MAX, 256];
  const sent = lengths.map((length) => Uint8Array.from({ length }, (_, at) => at + length));
  const network = new WsNetwork();
  const listener = await new Promise<Listener>((resolve, reject) =>
    network.listen(
      '127.0.0.1:0',
      (accepted) => ({
        onOpen: () => {},
        onClose: () => {},
        onMessage(message) {
          accepted.send(message);
          if (message.length === lengths.at(-1)) accepted.close('done');
        },
      }),
      (result) => ('listener' in result ? resolve(result.listener) : reject(result.failure)),
    ),
  );
  onTestFinished(() => new Promise<void>((resolve) => listener.close(resolve)));
  const echoed: Uint8Array[] = [];
  const { promise: closed, resolve: onClose } = Promise.withResolvers<string>();
  const socket = network.dial(listener.address, '/peer', {
    onOpen() {
      for (const message of sent) socket.send(message);
    },
    onMessage: (message) => echoed.push(message),
    onClose,
  });
  expect(await closed).toBe('done');
  expect(echoed).toEqual(sent);
});
