// A worker thread that reads random keys as fast as it can, from the first message on. One client cannot saturate a store.
import { once } from 'node:events';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { connect } from '../../../packages/client/src/index.ts';

const CALLERS = 8;
const BATCH = 100;

const { endpoints, keys } = workerData as { endpoints: string[]; keys: string[] };
const anyKey = (): string => keys[Math.floor(Math.random() * keys.length)] as string;
const parent = parentPort as MessagePort;
const db = await connect({ endpoints });
parent.postMessage('ready');
await once(parent, 'message');
await Promise.all(
  Array.from({ length: CALLERS }, async () => {
    for (;;) await db.getMany(Array.from({ length: BATCH }, anyKey));
  }),
);
