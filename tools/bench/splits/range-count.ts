// Compares the CPU time of a store that has 256 key ranges with that of a store that has one. Needs Linux.
//
//   npm run bench -- range-count [--rounds 3] [--uncached]
import assert from 'node:assert/strict';
import { randomValue, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import { connect, type Db } from '../../../packages/client/src/index.ts';
import { Cluster } from '../../../test/support/process/cluster.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { positiveOption, progress, readOptions } from '../lib/program.ts';
import { printRatios, quotients, type RatioRow } from '../lib/ratios.ts';
import { processorMs } from '../lib/vitals.ts';

const RANGES = 256;
const RECORDS = 64_000;
const VALUE_BYTES = 100;
const BATCH = 100;

const options = readOptions('Compares the cost of calls on 256 key ranges and on one.', {
  rounds: { fallback: '3', help: 'rounds after the warm-up' },
  uncached: { fallback: false, help: 'turns the range cache off' },
});
const rounds = positiveOption(options, 'rounds');

interface Subject {
  readonly db: Db;
  readonly pid: number;
  /** All subjects draw the same numbers. */
  readonly random: (below: number) => number;
  written: number;
}
type Call = (subject: Subject, record: number) => Promise<unknown>;

function keyOf(record: number): string {
  return String(record).padStart(9, '0');
}

function append(subject: Subject, length: number): Promise<unknown> {
  return subject.db.putMany(
    Array.from({ length }, () => [keyOf(subject.written++), randomValue(VALUE_BYTES)] as const),
  );
}

async function scan({ db }: Subject, record: number, limit: number): Promise<void> {
  assert.equal((await db.scan({ from: keyOf(record), limit }).toArray()).length, limit);
}

function scanOrInsert(subject: Subject, record: number): Promise<unknown> {
  return subject.random(20) === 0 ? append(subject, 1) : scan(subject, record, 1 + subject.random(BATCH));
}

function scanAndWrite({ db }: Subject, record: number): Promise<void> {
  return db.transaction(async (tx) => {
    await tx.scan({ from: keyOf(record), limit: 10 }).toArray();
    tx.put(keyOf(record), randomValue(VALUE_BYTES));
  });
}

async function startWatch({ db }: Subject, record: number): Promise<void> {
  const controller = new AbortController();
  await db.watch({ prefix: keyOf(record).slice(0, -2), signal: controller.signal }).ready;
  controller.abort();
}

const workloads: readonly [name: string, calls: number, call: Call][] = [
  ['scan of 10', 2_000, (subject, record) => scan(subject, record, 10)],
  ['scan of 100', 1_000, (subject, record) => scan(subject, record, BATCH)],
  ['call of 95% scans, 5% inserts', 1_000, scanOrInsert],
  ['transaction that scans 10 and writes one', 500, scanAndWrite],
  ['start of a prefix watch', 200, startWatch],
  ['100 ascending puts', 300, (subject) => append(subject, BATCH)],
];

async function start(ranges: number): Promise<Subject> {
  const args = ['--layout=range', ...(options.uncached ? ['--range-cache=off'] : [])];
  const cluster = await Cluster.bootstrap({ stores: 1, args });
  await cluster.json(['join', '1=s1', '--wait']);
  const db = await connect({ endpoints: cluster.endpoints });
  await db.admin.policy({ autoSplit: false });
  for (let at = 1; at < ranges; at++) await db.admin.splitAt(keyOf((at * RECORDS) / ranges));
  const subject = { db, pid: cluster.store('s1').pid, random: seededRandom(1), written: 0 };
  while (subject.written < RECORDS) await append(subject, BATCH);
  await db.admin.compact('s1');
  return subject;
}

async function microsecondsPerCall(subject: Subject, calls: number, call: Call): Promise<number> {
  const startMs = processorMs(subject.pid);
  for (let at = 0; at < calls; at++) await call(subject, subject.random(RECORDS - BATCH));
  return (1_000 * (processorMs(subject.pid) - startMs)) / calls;
}

await withCleanUp(async () => {
  progress('loading');
  const [many, one] = await Promise.all([start(RANGES), start(1)]);
  const rows: RatioRow[] = [];
  for (const [name, calls, call] of workloads) {
    progress(name);
    const sides: [number, number][] = [];
    while (sides.length <= rounds)
      sides.push([await microsecondsPerCall(many, calls, call), await microsecondsPerCall(one, calls, call)]);
    rows.push({ name: `µs per ${name}`, target: { most: 1.5 }, ...quotients(sides.slice(1)) });
  }
  printRatios(rows);
  await Promise.all([many.db.close(), one.db.close()]);
});
