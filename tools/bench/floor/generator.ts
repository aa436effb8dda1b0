// The load generator of the floor. It transfers as many bytes as the keys and values have, and decodes nothing.
import { type Client, type ReplaySettings, serveTraces } from '../ycsb/replay.ts';
import { RECORD_BYTES, recordKey } from '../ycsb/trace.ts';
import { dial, u32, WRITE } from './protocol.ts';

const SCANNED_BYTES = recordKey(0).length + RECORD_BYTES;

async function connect(port: number): Promise<Client> {
  const socket = await dial(port);
  let onReply: (reply: Buffer) => void;
  socket.on('message', (reply: Buffer) => onReply(reply));
  socket.on('close', () => {
    throw new Error('the leader of the floor has closed the connection');
  });
  const call = (replyBytes: number, ...parts: Uint8Array[]): Promise<Buffer> =>
    new Promise((resolve) => {
      onReply = resolve;
      socket.send(Buffer.concat([u32(replyBytes), ...parts]));
    });
  return {
    get: (key, valueBytes) => call(valueBytes, Buffer.from(key)),
    put: (key, value) => call(WRITE, Buffer.from(key), value),
    scan: async ({ from, to, limit }) =>
      (await call(limit * SCANNED_BYTES, Buffer.from(from + to))).length / SCANNED_BYTES,
  };
}

const settings: ReplaySettings & { port: number } = JSON.parse(process.argv[2] ?? '');
await serveTraces(settings, () => connect(settings.port));
