// One node of the benchmark of `flotilla/raft`. The first node leads, runs the callers and prints its results as JSON
// events. The only argument is a `NodeTask` as JSON.
import { setTimeout as sleep } from 'node:timers/promises';
import { randomValue } from '../../../packages/cli/src/measure/bench/random.ts';
import type * as Library from '../../../packages/library/src/index.ts';
import { closedLoop, type Step, warmUp } from '../lib/closed-loop.ts';
import type { Load, Timing } from '../lib/load.ts';
import { printLine } from '../lib/program.ts';

export interface NodeTask {
  readonly id: string;
  readonly dataDir: string;
  readonly peers: Readonly<Record<string, string>>;
  readonly join: boolean;
  /** The file that exports `openRaft`. */
  readonly entry: string;
  readonly isInMemory: boolean;
  readonly hasObjects: boolean;
  readonly load: Load;
  readonly timing: Timing;
  readonly warmupOperations: number;
  /** Fills the state and adds this node, instead of measuring rates. */
  readonly catchUp?: { readonly id: string; readonly address: string; readonly bytes: number };
}

type Put = [key: string, value: unknown];

const FILL = { callers: 256, valueBytes: 16_000 };
const CATCH_UP_CALLERS = 16;
const TIMEOUT = { timeoutMs: 120_000 };

const { entry, isInMemory, hasObjects, load, timing, warmupOperations, catchUp, ...place }: NodeTask =
  JSON.parse(process.argv[2] ?? '');
const { openRaft }: typeof Library = await import(entry);
const node = isInMemory
  ? await openRaft({
      ...place,
      initial: () => new Map<string, unknown>(),
      apply: (state, [key, value]: Put): void => void state.set(key, value),
      snapshot: (state) => [...state],
      restore: (entries) => new Map(entries),
    })
  : await openRaft({
      ...place,
      apply: (state: Library.State, [key, value]: Put) => state.put(key, value),
    });
process.on('SIGTERM', () => process.exit());

const keyOf = (prefix: string, number: number): string => `${prefix}-${String(number).padStart(10, '0')}`;
const newValue = (): unknown => {
  const data = randomValue(load.valueBytes);
  return hasObjects ? { user: 'ada', seat: '12F', cents: 12_900, tags: ['paid'], data } : data;
};
const put: Step = (random) => node.propose([keyOf('bench', random(load.keys)), newValue()], TIMEOUT);
const report = (event: string, fields: object = {}): void => printLine(JSON.stringify({ event, ...fields }));

async function measureRates(): Promise<void> {
  await warmUp(load.callers, warmupOperations, put);
  const many = await closedLoop(load.callers, timing, put);
  report('measured', { many, one: await closedLoop(1, timing, put) });
}

async function measureCatchUp({ id, address, bytes }: NonNullable<NodeTask['catchUp']>): Promise<void> {
  let next = 0;
  const fill: Step = () => node.propose([keyOf('fill', next++), randomValue(FILL.valueBytes)], TIMEOUT);
  await warmUp(FILL.callers, Math.ceil(bytes / FILL.valueBytes), fill);
  const before = await closedLoop(CATCH_UP_CALLERS, timing, put);
  report('filled');
  const startMs = performance.now();
  let [isAdding, proposals, maxMs] = [true, 0, 0];
  const caller = async (): Promise<void> => {
    while (isAdding) {
      const sentMs = performance.now();
      await put(
        (limit) => proposals++ % limit,
        () => {},
      );
      maxMs = Math.max(maxMs, performance.now() - sentMs);
    }
  };
  const callers = Array.from({ length: CATCH_UP_CALLERS }, caller);
  await node.addMember(id, address);
  const seconds = (performance.now() - startMs) / 1_000;
  isAdding = false;
  await Promise.all(callers);
  report('added', { seconds, maxMs, rateBefore: before.opsPerSecond, rateDuring: proposals / seconds });
}

if (place.id === Object.keys(place.peers)[0]) {
  while (node.status().leader === undefined) await sleep(20);
  await node.transferLeadership(place.id, TIMEOUT);
  await (catchUp === undefined ? measureRates() : measureCatchUp(catchUp));
}
await node.closed;
