import { once } from 'node:events';
import { WebSocket } from 'ws';

/** A client's request starts with the u32 length of the reply that it wants. This length marks a write. */
export const WRITE = 0;

export function u32(number: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32LE(number);
  return bytes;
}

/** Like Flotilla's transport, uses no compression and a mask of zero. */
export async function dial(port: number): Promise<WebSocket> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}`, {
    perMessageDeflate: false,
    generateMask: (mask) => mask.fill(0),
  });
  await once(socket, 'open');
  return socket;
}
