// One member of a minimal replicated log over ws. It has no state, elections, checksums or recovery.
// Its arguments are the log file, its port and, for the leader, the ports of both followers.
import { constants, openSync, write, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { type WebSocket, WebSocketServer } from 'ws';
import { dial, u32, WRITE } from './protocol.ts';

const PAGE_BYTES = 4_096;
const LOG_BYTES = 16 * 2 ** 20;
const FILL_BYTES = 32_768;
const REPLY_BYTES_MAX = 2 ** 18;
const writeAt = promisify(write);

/** A preallocated circular file with group commit. Each batch starts with the u32 index of its last entry. */
function openLog(path: string, onDurable: (index: number) => void): (batch: Buffer) => void {
  // Small writes keep the folios of the page cache small, which makes later syncs cheaper.
  for (let size = FILL_BYTES; size <= LOG_BYTES; size += FILL_BYTES)
    writeFileSync(path, Buffer.alloc(FILL_BYTES), { flag: 'a', flush: size === LOG_BYTES });
  const file = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
  const buffer = Buffer.alloc(LOG_BYTES);
  const pending: Buffer[] = [];
  let position = 0;
  const writePending = async (): Promise<void> => {
    while (pending.length > 0) {
      const count = pending.length;
      const used = pending.reduce((at, batch) => at + batch.copy(buffer, at), 0);
      const length = PAGE_BYTES * Math.ceil(used / PAGE_BYTES);
      if (position + length > LOG_BYTES) position = 0;
      await writeAt(file, buffer, 0, length, position);
      position += length;
      onDurable((pending.splice(0, count).at(-1) as Buffer).readUInt32LE());
    }
  };
  return (batch) => {
    if (pending.push(batch) === 1) void writePending();
  };
}

function follow(path: string, leader: WebSocket): void {
  const append = openLog(path, (index) => leader.send(u32(index)));
  leader.on('message', append);
}

/** Returns the handler of a new client. Reads are answered at once, and writes when two members have synced them. */
function lead(path: string, followers: readonly WebSocket[]): (client: WebSocket) => void {
  const zeros = Buffer.alloc(REPLY_BYTES_MAX);
  const entries: Buffer[] = [];
  const writers: WebSocket[] = [];
  const durable = [0, 0, 0];
  let committed = 0;
  const acknowledge = (member: number, index: number): void => {
    durable[member] = index;
    const quorumIndex = durable.toSorted((left, right) => left - right)[1] as number;
    for (const writer of writers.splice(0, quorumIndex - committed)) writer.send(u32(++committed));
  };
  const append = openLog(path, (index) => acknowledge(0, index));
  for (const [at, follower] of followers.entries())
    follower.on('message', (reply: Buffer) => acknowledge(at + 1, reply.readUInt32LE()));
  const replicate = (): void => {
    const batch = Buffer.concat([u32(committed + writers.length), ...entries.splice(0)]);
    for (const follower of followers) follower.send(batch);
    append(batch);
  };
  return (client) =>
    client.on('message', (request: Buffer) => {
      const replyBytes = request.readUInt32LE();
      if (replyBytes !== WRITE) return client.send(zeros.subarray(0, replyBytes));
      writers.push(client);
      if (entries.push(request) === 1) setImmediate(replicate);
    });
}

const [path = '', port, ...followerPorts] = process.argv.slice(2);
const followers = await Promise.all(followerPorts.map(Number).map(dial));
new WebSocketServer({ host: '127.0.0.1', port: Number(port) })
  .on('connection', followers.length > 0 ? lead(path, followers) : (leader) => follow(path, leader))
  .on('listening', () => process.stdout.write('ready\n'));
