import { type RandomInt, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import { expectRecords } from '../slices/data-set.ts';
import { type Operation, serveJobs } from '../slices/generator.ts';
import { sum } from '../slices/statistics.ts';
import {
  newBody,
  OPENING_BALANCE,
  ORDER_BYTES,
  ORDERS_PER_CUSTOMER,
  type Order,
  type Pair,
  type Service,
} from './service.ts';
import { type Tracker, type TrackerSettings, type TrackerWorkload, trackerOperations } from './tracker.ts';

export const HOT_ACCOUNTS = 10;

export type Workload = Kind | 'computed' | 'contended' | 'mix' | 'load' | 'verify';

export const MIX_PERCENT = { get: 60, list: 10, put: 20, transfer: 10 } as const;
type Kind = keyof typeof MIX_PERCENT;

export interface ProcessSettings extends TrackerSettings {
  readonly customers: number;
  /** Differs between the processes of a subject. */
  readonly seed: number;
}

function shuffledMix(): Kind[] {
  const random = seededRandom(1);
  const kinds: Kind[] = [];
  for (const [kind, percent] of Object.entries(MIX_PERCENT))
    for (let count = 0; count < 10 * percent; count++)
      kinds.splice(random(kinds.length + 1), 0, kind as Kind);
  return kinds;
}

const MIX = shuffledMix();

/** All subjects get the same sequence of kinds. */
export function kindAt(position: number): Kind {
  return MIX[position % MIX.length] as Kind;
}

export function pairAmong(count: number, random: RandomInt): Pair {
  const from = random(count);
  return [from, (from + 1 + random(count - 1)) % count];
}

export function expectTotal(what: string, values: readonly number[], count: number, total: number): void {
  expectRecords(values.length, count);
  if (sum(values) !== total) throw new Error(`the ${what} add up to ${sum(values)} instead of ${total}`);
}

/** A write that did nothing would keep the totals too, so this also checks the effect of each kind. */
async function verify(service: Service, customers: number): Promise<void> {
  expectTotal('balances', await service.balances(), customers, customers * OPENING_BALANCE);
  for (const kind of ['transfer', 'computeTransfer'] as const) {
    const [from = 0, to = 0] = await service.balances();
    await service[kind]([0, 1]);
    const [left, right] = await service.balances();
    if (left !== from - 1 || right !== to + 1)
      throw new Error(`two accounts went from ${from} and ${to} to ${left} and ${right}`);
  }
  const [order, body] = [{ customer: 0, number: 0 }, newBody()];
  await service.put(order, body);
  if ((await service.get(order)) !== body) throw new Error('a written order is missing');
}

export function operationsOn(
  service: Service,
  { customers, seed }: ProcessSettings,
): Record<Workload, Operation> {
  const random = seededRandom(seed);
  const anyOrder = (): Order => ({ customer: random(customers), number: random(ORDERS_PER_CUSTOMER) });
  const operations: Record<Workload, Operation> = {
    get: async () => expectRecords((await service.get(anyOrder()))?.length === ORDER_BYTES ? 1 : 0, 1),
    list: async () => expectRecords((await service.list(random(customers))).length, ORDERS_PER_CUSTOMER),
    put: () => service.put(anyOrder(), newBody()),
    transfer: () => service.transfer(pairAmong(customers, random)),
    computed: () => service.computeTransfer(pairAmong(customers, random)),
    contended: () => service.computeTransfer(pairAmong(HOT_ACCOUNTS, random)),
    mix: (position) => operations[kindAt(position)](position),
    load: () => service.load(customers),
    verify: () => verify(service, customers),
  };
  return operations;
}

/** The main loop of a process of the service. */
export function serve(service: Service, tracker: () => Tracker, settings: ProcessSettings): Promise<void> {
  const operations = operationsOn(service, settings);
  // Release 0.8.0 has no collections, so the tracker is created only for its own rows.
  return serveJobs(
    (workload) =>
      operations[workload as Workload] ?? trackerOperations(tracker(), settings)[workload as TrackerWorkload],
  );
}
