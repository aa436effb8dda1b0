import { connect, type Socket } from 'node:net';
import { Prng, Writer, Xxh64 } from '@flotilla/base';
import {
  beginFrame,
  entryFormats,
  FrameKind,
  limits,
  protocol,
  Role,
  sealFrame,
  writeHello,
} from '@flotilla/wire';

/**
 * Sends malformed and abusive traffic to a test cluster, then prints the connection count per traffic
 * pattern.
 *
 * Usage: `attacker.ts MEGABYTES MEGABYTES_PER_SECOND SEED CLUSTER ADDRESS…`
 */

const [megabytes, perSecond, seed, cluster, ...addresses] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
  ...string[],
];
const bytesWanted = Number(megabytes) * 1024 * 1024;
const random = new Prng(Number(seed));
const MIB = 1024 * 1024;
/** Numbers of concurrent sending and idle connections. */
const BUSY = 24;
const IDLE = 600;
const VARIANTS = 8;
const CHUNK_BYTES = 256 * 1024;

const noise = Buffer.alloc(limits.clientFrameBytes + MIB);
for (let at = 0; at + 4 <= noise.length; at += 4) noise.writeUInt32LE(random.u32(), at);

function noiseOf(bytes: number): Buffer {
  const at = random.below(noise.length - bytes + 1);
  return noise.subarray(at, at + bytes);
}

function upgrade(path: string): string {
  return (
    `GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n` +
    'Sec-WebSocket-Key: c2l4dGVlbiBieXRlcyEhIQ==\r\nSec-WebSocket-Protocol: flotilla.v1\r\n\r\n'
  );
}

/** Builds the header of a client WebSocket frame with an all-zero mask. */
function messageHeader(bytes: number, opcode = 2, isLast = true): Buffer {
  const head = Buffer.alloc(14);
  head[0] = (isLast ? 0x80 : 0) | opcode;
  head[1] = 0x80 | 127;
  head.writeBigUInt64BE(BigInt(bytes), 2);
  return head;
}

function message(bytes: Uint8Array): Buffer {
  return Buffer.concat([messageHeader(bytes.length), bytes]);
}

function frame(kind: number, write: (out: Writer) => void): Uint8Array {
  const out = new Writer();
  beginFrame(out);
  write(out);
  return sealFrame(out, kind, new Xxh64());
}

/** A valid hello. Any client can learn the cluster id from the welcome on another connection. */
const hello = frame(FrameKind.hello, (out) =>
  writeHello(out, {
    role: Role.client,
    protocolMin: protocol.min,
    protocolMax: protocol.max,
    formatMin: entryFormats.min,
    formatMax: entryFormats.max,
    clusterId: cluster,
    storeId: '',
    incarnation: '',
    run: 0,
    address: '',
    lane: 0,
    meantFor: '',
    addressBook: [],
  }),
);

/**
 * Precomputes a few checksummed messages, because this program shares CPU cores with the stores under test.
 */
function checksummedMessages(kind: number, bytes: number): () => Buffer {
  const made = Array.from({ length: VARIANTS }, () => message(frame(kind, (out) => out.raw(noiseOf(bytes)))));
  return () => made[random.below(VARIANTS)] as Buffer;
}

const invalidBodies = [FrameKind.write, FrameKind.read, FrameKind.admin].map((kind) =>
  checksummedMessages(kind, MIB),
);
const ping = checksummedMessages(FrameKind.ping, limits.pingBytes);

/** Traffic patterns: what one connection sends before it waits to be closed. */
const patterns: Readonly<Record<string, () => readonly (Uint8Array | string)[]>> = {
  'noise instead of HTTP': () => [noiseOf(MIB)],
  'an endless header': () => ['GET / HTTP/1.1\r\nX: ', Buffer.alloc(MIB, 'y')],
  'an unexpected body': () => [
    `POST /livez HTTP/1.1\r\nHost: x\r\nContent-Length: ${4 * MIB}\r\n\r\n`,
    noiseOf(4 * MIB),
  ],
  'noise instead of messages': () => [upgrade('/peer'), noiseOf(MIB)],
  'the largest message, of noise': () => [
    upgrade('/client'),
    messageHeader(limits.clientFrameBytes),
    noiseOf(limits.clientFrameBytes),
  ],
  'a message beyond the limit': () => [upgrade('/client'), messageHeader(2 ** 40), noiseOf(MIB)],
  text: () => [upgrade('/client'), messageHeader(MIB, 1), noiseOf(MIB)],
  'a message in a thousand pieces': () => [
    upgrade('/peer'),
    ...Array.from({ length: 1000 }, (_, at) =>
      Buffer.concat([messageHeader(9, at === 0 ? 2 : 0, false), noiseOf(9)]),
    ),
  ],
  'sound frames without sense': () => [
    upgrade('/client'),
    message(hello),
    ...invalidBodies.map((pick) => pick()),
  ],
  'questions whose answers it does not read': () => [
    upgrade('/client'),
    message(hello),
    ...Array.from({ length: 16 * 24 }, ping),
  ],
};

let sentBytes = 0;
let begunBytes = 0;
const begunAt = performance.now();
const connections = new Map<string, number>();
const idle = new Set<Socket>();

function dial(): Socket {
  const address = addresses[random.below(addresses.length)] as string;
  const socket = connect(Number(address.split(':')[1]), address.split(':')[0]);
  socket.on('error', () => {});
  return socket;
}

/** Opens a connection that sends one byte per second, and replaces it when the store closes it. */
function holdIdle(): void {
  const socket = dial();
  idle.add(socket);
  const openings = ['', 'G', 'GET / HTTP/1.1\r\nX: ', upgrade('/peer'), upgrade('/client')];
  socket.write(openings[random.below(openings.length)] as string);
  const dribble = setInterval(() => socket.write('y'), 1000);
  socket.on('close', () => {
    clearInterval(dribble);
    idle.delete(socket);
    if (sentBytes < bytesWanted) setTimeout(holdIdle, 50);
  });
}

/** Waits until the rate limit allows sending `bytes`. */
async function throttle(bytes: number): Promise<void> {
  const atMs = begunAt + (begunBytes / MIB / Number(perSecond)) * 1000;
  begunBytes += bytes;
  await new Promise((resolve) => setTimeout(resolve, Math.max(0, atMs - performance.now())));
}

/**
 * Counts only bytes that the kernel accepted. Bytes still buffered in Node at close never reach the store.
 */
async function send(socket: Socket, parts: readonly (Uint8Array | string)[]): Promise<void> {
  for (const part of parts) {
    const bytes = typeof part === 'string' ? Buffer.from(part) : part;
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const chunk = bytes.subarray(at, at + CHUNK_BYTES);
      const failure = await new Promise((resolve) => socket.write(chunk, resolve));
      if (failure instanceof Error || socket.destroyed) return;
      sentBytes += chunk.length;
    }
  }
}

async function attack(): Promise<void> {
  const names = Object.keys(patterns);
  while (sentBytes < bytesWanted) {
    const name = names[random.below(names.length)] as string;
    const parts = (patterns[name] as () => readonly (Uint8Array | string)[])();
    await throttle(parts.reduce((sum, part) => sum + part.length, 0));
    connections.set(name, (connections.get(name) ?? 0) + 1);
    const socket = dial();
    if (name.startsWith('questions')) socket.pause();
    else socket.resume();
    void send(socket, parts);
    await new Promise<void>((resolve) => {
      // The store leaves some of these connections open. It closes the others within 500 ms.
      const timeout = setTimeout(() => socket.destroy(), 500);
      socket.on('close', () => {
        clearTimeout(timeout);
        resolve();
      });
    });
  }
}

for (let count = 0; count < IDLE; count++) holdIdle();
await Promise.all(Array.from({ length: BUSY }, attack));
for (const socket of idle) socket.destroy();
console.log(
  JSON.stringify({
    event: 'attacked',
    megabytes: Math.round(sentBytes / MIB),
    ...Object.fromEntries(connections),
  }),
);
process.exit(0);
