// Takes three nodes through a rebuild, a restart, a backup and its recovery, and prints what they hold after each step.
import { rmSync } from 'node:fs';
import { openRaft, recoverRaft, type State } from '@flotilla/library';

const ids = ['a', 'b', 'c'];
const peers = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${Number(process.argv[2]) + at}`]));
const patient = { timeoutMs: 120_000 };
const value = 'compressible '.repeat(1_000);
const machine = { applyVersion: 1, apply: (state: State<string>, key: string) => state.put(key, value) };

let snapshots = 0;
function log(level: string, event: string, fields: unknown): void {
  if (event === 'snapshot-installed') snapshots++;
  if (level === 'error') console.error(event, fields);
}

function open(id: string, join: boolean) {
  return openRaft({ ...machine, id, dataDir: id, peers, join, log });
}

async function report(step: string, node: Awaited<ReturnType<typeof open>>): Promise<void> {
  await node.ready(patient);
  const count = await node.read((state) => state.scan().filter(([, each]) => each === value).length, patient);
  console.log(`${step}: ${count}`);
}

let [a, b, c] = await Promise.all([open('a', false), open('b', false), open('c', false)]);
await Promise.all([a, b, c].map((node) => node.ready(patient)));
await Promise.all(Array.from({ length: 500 }, (_, at) => a.propose(`key${at}`, patient)));
await report('replicated', b);

await c.close();
rmSync('c', { recursive: true });
snapshots = 0;
c = await open('c', true);
await report('rebuilt', c);
console.log(`from a snapshot: ${snapshots > 0}`);

await Promise.all([a, b, c].map((node) => node.close()));
[a, b, c] = await Promise.all([open('a', true), open('b', true), open('c', true)]);
await report('restarted', c);

await c.backup('state.backup', patient);
await Promise.all([a, b, c].map((node) => node.close()));
const options = { ...machine, id: 'd', dataDir: 'd', log };
await recoverRaft({ ...options, from: 'state.backup' });
const d = await openRaft(options);
await report('restored', d);
await d.close();
