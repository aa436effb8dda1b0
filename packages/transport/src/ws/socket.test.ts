import { EventEmitter } from 'node:events';
import type { Socket as NetSocket } from 'node:net';
import { Writable } from 'node:stream';
import { expect, test } from 'vitest';
import type { WebSocket } from 'ws';
import { IMMEDIATE_MESSAGE_BYTES_MAX } from './small-frame.ts';
import { WsSocket } from './socket.ts';

/** `calls` holds the frame sizes of each write to the stream. A header takes 2 bytes, or 4 from 126 bytes on. */
function opened(): { readonly socket: WsSocket; readonly calls: number[][] } {
  const calls: number[][] = [];
  const stream = new Writable({
    writev(chunks, done) {
      calls.push(chunks.map(({ chunk }) => chunk.length));
      done();
    },
  });
  const ws = Object.defineProperties(new EventEmitter(), {
    send: { value: (bytes: Uint8Array) => stream.write(bytes) },
    bufferedAmount: { get: () => stream.writableLength },
  });
  const socket = new WsSocket(ws as WebSocket, 'peer', 1_000_000);
  socket.opened(stream as NetSocket);
  return { socket, calls };
}

function callbackEnded(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}

test('writes the messages of one callback together when it ends', async () => {
  const { socket, calls } = opened();
  for (const bytes of [100, 923]) socket.send(new Uint8Array(bytes));
  expect(calls).toEqual([]);
  await callbackEnded();
  expect(calls).toEqual([[102, 927]]);
});

test('flush writes immediately, and later messages are batched again', async () => {
  const { socket, calls } = opened();
  socket.flush();
  for (const bytes of [100, 924]) socket.send(new Uint8Array(bytes));
  socket.flush();
  for (const bytes of [10, 20]) socket.send(new Uint8Array(bytes));
  expect(calls).toEqual([[102, 928]]);
  await callbackEnded();
  expect(calls).toEqual([
    [102, 928],
    [12, 22],
  ]);
});

test('a frame that waits in its stream is not overwritten, and nothing overtakes it', () => {
  const waiting: Uint8Array[] = [];
  const slow = opened().socket;
  slow.opened(new Writable({ write: (chunk) => waiting.push(chunk) }) as NetSocket);
  const message = Uint8Array.of(1, 1);
  expect([slow.trySendNow(message), slow.trySendNow(message)]).toEqual([true, false]);
  const fast = opened();
  expect(fast.socket.trySendNow(message.fill(2))).toBe(true);
  expect(fast.calls).toEqual([[4]]);
  expect(waiting).toEqual([Buffer.of(0x82, 2, 1, 1)]);
});

test('a message above the limit is not sent at once', () => {
  const { socket, calls } = opened();
  const sent = [0, 1].map((more) => socket.trySendNow(new Uint8Array(IMMEDIATE_MESSAGE_BYTES_MAX + more)));
  expect([sent, calls]).toEqual([[true, false], [[10 + IMMEDIATE_MESSAGE_BYTES_MAX]]]);
});
