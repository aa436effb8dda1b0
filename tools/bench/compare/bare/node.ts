// One of three processes of a minimal replicated write path, used only as a performance baseline. The leader
// is fixed, and there are no sessions, shards, checksums or recovery.
//
//   node.ts DIRECTORY PORT [FOLLOWER_PORT …]
import { once } from 'node:events';
import { join } from 'node:path';
import { open } from 'lmdb';
import { pack, unpack } from 'msgpackr';
import { WebSocket, WebSocketServer } from 'ws';

/**
 * A put, or a get if there is no value. A request lists calls of one kind; the response has one result per
 * call.
 */
export type Call = readonly [key: string, value?: Uint8Array];

const CHECKPOINT_MS = 6_000;

const [directory = '', port, ...followerPorts] = process.argv.slice(2);
const log = open({ path: join(directory, 'log'), encoding: 'binary', overlappingSync: false });
const state = open({ path: join(directory, 'state'), encoding: 'binary', overlappingSync: false });
const table = new Map<string, Uint8Array | undefined>();
let isDirty = false;
let lastIndex = 0;

const followers = await Promise.all(
  followerPorts.map(async (each) => {
    const socket = new WebSocket(`ws://127.0.0.1:${each}`);
    const waiting: (() => void)[] = [];
    socket.on('message', () => waiting.shift()?.());
    await once(socket, 'open');
    return (batch: Buffer) =>
      new Promise<void>((resolve) => {
        waiting.push(resolve);
        socket.send(batch);
      });
  }),
);

async function answer(batch: Buffer): Promise<unknown[]> {
  const calls = unpack(batch) as Call[];
  if (calls[0]?.[1] === undefined) return calls.map(([key]) => table.get(key));
  const acks = followers.map((replicate) => replicate(batch));
  await log.put(++lastIndex, batch);
  if (acks.length > 0) await Promise.race(acks);
  for (const [key, value] of calls) table.set(key, value);
  isDirty = true;
  return calls.map(() => true);
}

setInterval(() => {
  if (isDirty) for (const key of [...table.keys()].sort()) void state.put(key, table.get(key));
  isDirty = false;
}, CHECKPOINT_MS);

new WebSocketServer({ host: '127.0.0.1', port: Number(port) })
  .on('connection', (socket) => {
    socket.on('message', async (batch: Buffer) => socket.send(pack(await answer(batch))));
  })
  .on('listening', () => process.stdout.write('ready\n'));
