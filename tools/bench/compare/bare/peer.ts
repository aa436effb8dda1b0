import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { pack, unpack } from 'msgpackr';
import { WebSocket } from 'ws';
import { freePorts, temporaryDirectory } from '../../../../test/process/harness/resources.ts';
import { Running } from '../../../../test/process/harness/running.ts';
import { type Peer, type RunningPeer, stopAll } from '../peer.ts';
import type { Call } from './node.ts';

const NODE = fileURLToPath(new URL('./node.ts', import.meta.url));

async function startNode(...ports: readonly number[]): Promise<Running> {
  const node = new Running([NODE, temporaryDirectory(), ...ports.map(String)], { file: process.execPath });
  await node.line(/ready/);
  return node;
}

/** Sends the calls of one turn as one message. */
function callerOver(socket: WebSocket): (key: Uint8Array, value?: Uint8Array) => Promise<unknown> {
  const calls: Call[] = [];
  const waiting: ((result: unknown) => void)[] = [];
  socket.on('message', (reply: Buffer) => {
    const results = unpack(reply) as unknown[];
    for (const [at, resolve] of waiting.splice(0, results.length).entries()) resolve(results[at]);
  });
  return (key, value) =>
    new Promise((resolve) => {
      if (calls.length === 0) setImmediate(() => socket.send(pack(calls.splice(0))));
      const text: string = Reflect.apply(String.fromCharCode, undefined, key);
      calls.push(value === undefined ? [text] : [text, value]);
      waiting.push(resolve);
    });
}

export const bare: Peer = {
  name: 'bare',
  program: undefined,
  how: 'the bare write path: three processes, ws, msgpackr, a synced log in LMDB, a map that is written out every 6 s',
  lacks:
    'no elections, sessions, shards, checksums or recovery, and reads are local: a baseline, not a store',
  async start(): Promise<RunningPeer> {
    const port = await freePorts(3);
    const followers = await Promise.all([startNode(port + 1), startNode(port + 2)]);
    const nodes = [await startNode(port, port + 1, port + 2), ...followers];
    // One connection per kind, because responses are matched by order and gets overtake puts.
    const puts = new WebSocket(`ws://127.0.0.1:${port}`);
    const gets = new WebSocket(`ws://127.0.0.1:${port}`);
    await Promise.all([once(puts, 'open'), once(gets, 'open')]);
    return {
      pids: nodes.map(({ pid }) => pid),
      put: callerOver(puts),
      get: callerOver(gets),
      async stop() {
        puts.terminate();
        gets.terminate();
        await stopAll(nodes);
      },
    };
  },
};
