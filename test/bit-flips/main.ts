// Flips single bits, one at a time, in the used pages of a real store's files and checks every answer.
//
//   node tools/bootstrap.mjs test/bit-flips/main.ts [--flips 1000] [--seed 1]
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { must, Prng } from '@flotilla/base';
import { connect } from '@flotilla/client';
import { Cluster } from '../process/harness/cluster.ts';
import { removeDirectories } from '../process/harness/resources.ts';
import { endAll } from '../process/harness/running.ts';
import { FileImage, type Flip, type Outcome } from './specimen.ts';

interface Reply {
  readonly outcome: Outcome | 'ready' | 'wrong' | 'crashed';
  readonly detail?: string;
}

const KEYS = 400;
const TRIAL_MS_MAX = 60_000;

const say = (line: string): void => void process.stdout.write(`${line}\n`);

/** Two runs of a store, so that freed pages hold older versions of records, session rows and the expiry index. */
async function createStore(): Promise<string> {
  let former: Cluster | undefined;
  for (const round of [0, 1]) {
    const place = former === undefined ? {} : { directory: former.directory, port: former.port };
    const cluster = await Cluster.start({ ...place, stores: 1, args: ['--shards', '8'] });
    const db = await connect({ endpoints: [...cluster.endpoints], timeoutMs: 60_000 });
    const write = (at: number): Promise<unknown> => {
      if (round === 1 && at % 7 === 3) return db.delete(`account-${at}`);
      // Overflow pages with and without a tail.
      const bytes = [4_096, 6_000][at % 100] ?? at % 90;
      return db.put(
        `account-${at}`,
        new Uint8Array(bytes).fill(at + round),
        at % 4 === 0 ? { ttl: 3_600_000 } : {},
      );
    };
    for (let at = 0; at < KEYS; at += 20)
      await Promise.all(Array.from({ length: 20 }, (_, offset) => write(at + offset)));
    await db.close();
    await cluster.stop();
    former = cluster;
  }
  return join(must(former, 'a cluster').directory, 's1');
}

/** Half of the bits are uniform over the used pages. The others are uniform over the kinds of structure, which are small. */
function drawBit(
  layout: FileImage['layout'],
  random: Prng,
): { readonly bit: number; readonly place: string } {
  const pick = <T>(items: readonly T[]): T => must(items[random.below(items.length)], 'an item');
  if (random.chance(0.5))
    return { bit: 8 * pick(layout.pages) + random.below(8 * layout.pageBytes), place: 'a used page' };
  const kind = pick([...new Set(layout.regions.map(({ part }) => part))]);
  const { table, at, bytes } = pick(layout.regions.filter(({ part }) => part === kind));
  return { bit: 8 * at + random.below(8 * bytes), place: `${kind} of ${table}` };
}

function nextReply(worker: ChildProcess): Promise<Reply> {
  return new Promise((resolve) => {
    const settle = (reply: Reply): void => {
      clearTimeout(timer);
      worker.removeAllListeners('message').removeAllListeners('exit');
      resolve(reply);
    };
    const timer = setTimeout(() => settle({ outcome: 'wrong', detail: 'the trial hangs' }), TRIAL_MS_MAX);
    worker.once('message', settle);
    worker.once('exit', (code, signal) =>
      settle({ outcome: 'crashed', detail: signal ?? `exit code ${code}` }),
    );
  });
}

async function stop(worker: ChildProcess): Promise<void> {
  if (worker.kill('SIGKILL')) await nextReply(worker);
}

async function runTrials(path: string, flips: number, random: Prng): Promise<Reply['outcome'][]> {
  const files = { state: new FileImage(path, 'state'), log: new FileImage(path, 'log') };
  const outcomes: Reply['outcome'][] = [];
  let worker: ChildProcess | undefined;
  while (outcomes.length < flips) {
    if (worker === undefined) {
      for (const file of Object.values(files)) file.restore();
      worker = fork(join(import.meta.dirname, 'worker.ts'), [path]);
      if ((await nextReply(worker)).outcome !== 'ready')
        throw new Error('the worker cannot read the intact store');
    }
    const environment = random.chance(0.7) ? 'state' : 'log';
    const { bit, place } = drawBit(files[environment].layout, random);
    const flip: Flip = { environment, bit, isOpen: random.chance(0.5) };
    worker.send(flip);
    const { outcome, detail } = await nextReply(worker);
    if (outcomes.push(outcome) % 100 === 0) say(`${outcomes.length} of ${flips} flips`);
    if (outcome !== 'wrong' && outcome !== 'crashed') continue;
    say(`${outcome}: ${JSON.stringify(flip)} in ${place}: ${detail}`);
    await stop(worker);
    worker = undefined;
  }
  if (worker !== undefined) await stop(worker);
  return outcomes;
}

const { values } = parseArgs({
  options: { flips: { type: 'string', default: '1000' }, seed: { type: 'string', default: '1' } },
});
if (!/^[1-9]\d*$/.test(values.flips) || !/^\d+$/.test(values.seed))
  throw new Error('--flips and --seed must be positive integers');
try {
  const outcomes = await runTrials(await createStore(), Number(values.flips), new Prng(Number(values.seed)));
  const count = (...kinds: Reply['outcome'][]): number =>
    outcomes.filter((outcome) => kinds.includes(outcome)).length;
  const detections = ['read failed', 'checkpoint refused', 'start refused'] as const;
  say(
    `${outcomes.length} flips, seed ${values.seed}: ${count(...detections)} detected ` +
      `(${detections.map((kind) => `${kind}: ${count(kind)}`).join(', ')}), ${count('harmless')} harmless, ` +
      `${count('crashed')} ended the process, ${count('wrong')} wrong`,
  );
  if (count('wrong') > 0) process.exitCode = 1;
} finally {
  await endAll();
  removeDirectories();
}
