// Runs one service on Flotilla and on PostgreSQL.
import { join } from 'node:path';
import { withCleanUp } from '../lib/clean-up.ts';
import { positiveOption, readOptions, refuse } from '../lib/program.ts';
import { compare, type Row } from '../slices/comparison.ts';
import { type FlotillaSetup, flotillaSubject } from '../slices/flotilla.ts';
import { medianLatency, p99Latency, rate, serverCpu } from '../slices/metrics.ts';
import { rowsOption, sliceOptions, sliceSettingsOf } from '../slices/options.ts';
import type { Subject } from '../slices/subject.ts';
import { FLOTILLA_NAME_HELP, flotillaNameOf, subjectsOf } from '../slices/subject-names.ts';
import { flotillaService } from './flotilla.ts';
import { flotillaTracker } from './flotilla-tracker.ts';
import { postgresSubject } from './postgres-subject.ts';
import { allIssues, type TrackerSettings, type TrackerWorkload } from './tracker.ts';
import { HOT_ACCOUNTS, type Workload } from './workloads.ts';

const options = readOptions('Compares the first subject with the others on one service.', {
  subjects: { fallback: 'this,postgres', help: `postgres, large, deep, building, ${FLOTILLA_NAME_HELP}` },
  rows: {
    fallback: '',
    help: 'any of put, get, list, transfer, computed, contended, put1, mix, page, insert, update and steady',
  },
  callers: { fallback: '32', help: 'callers in all processes together' },
  processes: { fallback: '4', help: 'processes of the service; put1 and mix use one' },
  rate: { fallback: '1500', help: 'operations per second of the mix' },
  customers: { fallback: '5000', help: 'customers, each with an account and 20 orders' },
  ...sliceOptions,
});
const count = (name: 'callers' | 'processes' | 'rate' | 'customers'): number =>
  Math.ceil(positiveOption(options, name));
const [callers, mixRate, customers] = [count('callers'), count('rate'), count('customers')];
if (count('processes') > callers) refuse('--processes: each process needs one of the --callers');
if (customers < HOT_ACCOUNTS) refuse(`--customers: choose at least ${HOT_ACCOUNTS}`);

const STEADY_RATE = 200;

function closedLoop(id: Workload | TrackerWorkload, title: string, warmupOperations: number): Row {
  const load = { workload: id, callers, processes: count('processes') };
  return { id, title, load, metrics: [rate], warmupOperations };
}

// Puts are first, so that their cold figures are those of new processes.
const rows = rowsOption<Row>(options.rows, [
  // A busy store flushes once in about 100,000 puts.
  { ...closedLoop('put', 'Put', 200_000), stretch: 4 },
  closedLoop('get', 'Get', 200_000),
  closedLoop('list', 'List', 100_000),
  closedLoop('transfer', 'Transfer in one round trip', 150_000),
  closedLoop('computed', 'Transfer that the service computes', 100_000),
  closedLoop('contended', 'The same between ten accounts', 20_000),
  {
    id: 'put1',
    title: 'Put of one caller',
    load: { workload: 'put', callers: 1 },
    metrics: [rate],
    warmupOperations: 30_000,
  },
  {
    id: 'mix',
    title: `Mix at ${mixRate}/s`,
    load: { workload: 'mix', callers: 1, rate: mixRate },
    metrics: [medianLatency, p99Latency, serverCpu],
    // The calls of a closed loop would share batches, and leave the code for single calls uncompiled.
    warmupLoad: { workload: 'mix', callers: 1, rate: 2 * mixRate },
    warmupOperations: 60_000,
    stretch: 2,
  },
  closedLoop('page', 'Page of 25 by an index', 30_000),
  closedLoop('insert', 'Insert with three indexes', 60_000),
  closedLoop('update', 'Update with three indexes', 60_000),
  {
    id: 'steady',
    title: `Updates at ${STEADY_RATE}/s`,
    load: { workload: 'update', callers: 1, rate: STEADY_RATE },
    metrics: [medianLatency, p99Latency],
    warmupOperations: 10_000,
    stretch: 2,
  },
]);
const hasIssues = rows.some(({ load }) => ['page', 'insert', 'update'].includes(load.workload));
const processes = Math.max(...rows.map(({ load }) => load.processes ?? 1));
const settings = sliceSettingsOf(options);
const setup: FlotillaSetup = {
  dataSet: `service-${customers}${hasIssues ? '-issues' : ''}`,
  async load(db) {
    await flotillaService(db).load(customers);
    if (hasIssues) await flotillaTracker(db).load(allIssues());
  },
  script: join(import.meta.dirname, 'generator.ts'),
  scriptSettings: { customers },
  processes,
};

/** This checkout, with another use of the tracker. */
async function variantSubject(variant: TrackerSettings['variant']): Promise<Subject> {
  const own = { ...setup, scriptSettings: { customers, variant } };
  return {
    ...(await flotillaSubject(flotillaNameOf('this'), own, settings.data)),
    name: `Flotilla, ${variant}`,
  };
}

await withCleanUp(async () => {
  const subjects = await subjectsOf(
    options.subjects,
    {
      postgres: () => postgresSubject({ customers, callers, processes }, hasIssues, settings.data),
      large: () => variantSubject('large'),
      deep: () => variantSubject('deep'),
      building: () => variantSubject('building'),
    },
    (name) => flotillaSubject(name, setup, settings.data),
  );
  await compare({ subjects, rows, check: 'verify' satisfies Workload }, settings);
});
