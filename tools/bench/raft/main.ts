// Compares `flotilla/raft` with the store and with hashicorp/raft, and measures how a new node catches up.
//
//   npm run bench -- raft
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { releasedPackage } from '../../../test/compat/released-package.ts';
import { workingTree } from '../../../test/support/process/checkout.ts';
import { freePorts, temporaryDirectory } from '../../../test/support/process/resources.ts';
import { endAll, Running } from '../../../test/support/process/running.ts';
import { stepOf, withCluster } from '../compare/flotilla.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { closedLoop, warmUp } from '../lib/closed-loop.ts';
import { buildGo, DEBIAN_GOPATH } from '../lib/external.ts';
import { loadOf, type Measurement } from '../lib/load.ts';
import { bytesOf, positiveOption, printLine, printTable, progress, readOptions } from '../lib/program.ts';
import { printRatios, quotients, type RatioRow, rounded, type Target } from '../lib/ratios.ts';
import { memoryMiB } from '../lib/vitals.ts';
import type { NodeTask } from './node.ts';

const options = readOptions('Measures three nodes of flotilla/raft beside the store and hashicorp/raft.', {
  rounds: { fallback: '3', help: 'rounds of the comparison' },
  seconds: { fallback: '3', help: 'length of each measurement' },
  'warmup-ops': {
    fallback: '100000',
    help: 'operations before the measurements of the library and the store',
  },
  against: {
    fallback: '',
    help: 'a release, whose package is then the only baseline of the current package',
  },
  'in-memory': { fallback: false, help: 'keeps the state in a Map of 1,000 keys, with snapshot and restore' },
  objects: { fallback: false, help: 'wraps each value of the library in an object with five keys' },
  state: { fallback: '1GB', help: 'state that the new node receives; 0 omits that part' },
});
const rounds = positiveOption(options, 'rounds');
const timing = { warmupSeconds: 1, seconds: positiveOption(options, 'seconds') };
const warmupOperations = positiveOption(options, 'warmup-ops');
const stateBytes = bytesOf(options.state);
const isInMemory = options['in-memory'];
const load = { ...loadOf('put', 512), ...(isInMemory && { keys: 1_000 }) };
const SOURCES = join(workingTree.root, 'packages/library/src/index.ts');
const BUNDLE = 'dist/bundle/esm/raft.js';
const FOUNDERS = ['a', 'b', 'c'];
const RATE_TARGETS: Readonly<Record<string, number>> = { store: 1, 'hashicorp/raft': 2 };
const RELEASE_RATE_TARGET = 0.95;
const SAMPLE_MS = 100;

/** With all callers, and with one. */
type Rates = Readonly<Record<'many' | 'one', Pick<Measurement, 'opsPerSecond' | 'p50Ms'>>>;
type System = readonly [name: string, measure: () => Promise<Rates>];
type Round = Record<string, Rates>;

async function addresses(count: number): Promise<string[]> {
  const port = await freePorts(count);
  return Array.from({ length: count }, (_, at) => `127.0.0.1:${port + at}`);
}

function startNode(id: string, peers: NodeTask['peers'], more: Partial<NodeTask> = {}): Running {
  const task = {
    id,
    dataDir: temporaryDirectory(),
    peers,
    join: !FOUNDERS.includes(id),
    load,
    timing,
    warmupOperations,
    entry: SOURCES,
    isInMemory: false,
    hasObjects: options.objects,
    ...more,
  };
  const args = ['--conditions=flotilla-source', join(import.meta.dirname, 'node.ts'), JSON.stringify(task)];
  return new Running(args, { file: process.execPath });
}

function peersAt(places: readonly string[]): NodeTask['peers'] {
  return Object.fromEntries(FOUNDERS.map((id, at) => [id, places[at] as string]));
}

/** Rejects if any of the processes ends first. */
function firstEvent<T>(nodes: readonly Running[], name: string): Promise<T> {
  return Promise.race(nodes.map((node) => node.event(name))) as Promise<T>;
}

async function library(entry: string): Promise<Rates> {
  const peers = peersAt(await addresses(FOUNDERS.length));
  return firstEvent(
    FOUNDERS.map((id) => startNode(id, peers, { entry, isInMemory })),
    'measured',
  );
}

function store(): Promise<Rates> {
  return withCluster(workingTree, temporaryDirectory(), { stores: 3, shards: 64 }, async ({ db }) => {
    const put = stepOf(db, load);
    await warmUp(load.callers, warmupOperations, put);
    return { many: await closedLoop(load.callers, timing, put), one: await closedLoop(1, timing, put) };
  });
}

async function hashicorp(file: string): Promise<Rates> {
  const peers = await addresses(FOUNDERS.length);
  const { callers, keys, valueBytes: bytes } = load;
  const nodes = peers.map((listen) => {
    const flags = {
      listen,
      peers,
      data: temporaryDirectory(),
      callers,
      keys,
      bytes,
      seconds: timing.seconds,
    };
    return new Running(
      Object.entries(flags).map(([name, value]) => `-${name}=${value}`),
      { file },
    );
  });
  return firstEvent(nodes, 'measured');
}

function packages(release: string): System[] {
  const released = releasedPackage(release);
  execFileSync('npm', ['run', 'pack', '--', '--bundle'], { cwd: workingTree.root });
  return [
    ['library', () => library(join(workingTree.root, BUNDLE))],
    [release, () => library(join(released, BUNDLE))],
  ];
}

async function otherSystems(): Promise<System[]> {
  const systems: System[] = [
    ['library', () => library(SOURCES)],
    ['store', store],
  ];
  if (existsSync(join(DEBIAN_GOPATH, 'src/github.com/hashicorp/raft-boltdb'))) {
    const program = await buildGo([join(import.meta.dirname, 'hashicorp.go')]);
    systems.push(['hashicorp/raft', () => hashicorp(program)]);
  } else {
    printLine(
      'The store is the only baseline. To add hashicorp/raft, install golang-go and golang-github-hashicorp-raft-boltdb-dev.\n',
    );
  }
  return systems;
}

async function compare(systems: readonly System[]): Promise<void> {
  const results: Round[] = [];
  for (let number = 0; number < rounds; number++) {
    const round: Round = {};
    // The systems take turns to go first.
    const first = number % systems.length;
    for (const [name, measure] of [...systems.slice(first), ...systems.slice(0, first)]) {
      const { many, one } = await measure();
      progress(
        `round ${number + 1}, ${name}: ${rounded(many.opsPerSecond)}/s; one caller ${rounded(one.p50Ms)} ms`,
      );
      round[name] = { many, one };
      await endAll();
    }
    results.push(round);
  }
  const row = (
    name: string,
    baseline: string,
    figure: (rates: Rates) => number,
    target?: Target,
  ): RatioRow => ({
    name: `${name}, to ${baseline}`,
    ...quotients(results.map((round) => [figure(round.library as Rates), figure(round[baseline] as Rates)])),
    ...(target && { target }),
  });
  printRatios(
    systems.slice(1).flatMap(([name]) => [
      row(`Proposals/s of ${load.callers} callers`, name, ({ many }) => many.opsPerSecond, {
        least: RATE_TARGETS[name] ?? RELEASE_RATE_TARGET,
      }),
      row(
        'Median ms of one caller',
        name,
        ({ one }) => one.p50Ms,
        name === 'store' ? { most: 1 } : undefined,
      ),
    ]),
  );
}

async function catchUp(): Promise<void> {
  const places = await addresses(FOUNDERS.length + 1);
  const peers = peersAt(places);
  const added = { id: 'd', address: places.at(-1) as string, bytes: stateBytes };
  const founders = FOUNDERS.map((id) => startNode(id, peers, { catchUp: added }));
  progress(`writing ${options.state} of state`);
  await firstEvent(founders, 'filled');
  progress('adding a node');
  const nodes = [...founders, startNode(added.id, { ...peers, [added.id]: added.address })];
  const sampled = [nodes[0], nodes.at(-1)] as Running[];
  let peaks = sampled.map(() => 0);
  using _sampler = setInterval(() => {
    peaks = sampled.map((node, at) => Math.max(peaks[at] as number, node.running ? memoryMiB(node) || 0 : 0));
  }, SAMPLE_MS);
  type Added = Record<'seconds' | 'maxMs' | 'rateBefore' | 'rateDuring', number>;
  const { seconds, maxMs, rateBefore, rateDuring } = await firstEvent<Added>(nodes, 'added');
  printTable(
    [
      'State',
      'Catch-up',
      'Peak memory, leader',
      'Peak memory, new node',
      'Proposals/s before',
      'During',
      'Slowest',
    ],
    [
      [
        options.state,
        `${rounded(seconds)} s`,
        ...peaks.map((peak) => `${peak} MiB`),
        rounded(rateBefore),
        rounded(rateDuring),
        `${rounded(maxMs)} ms`,
      ],
    ],
  );
}

await withCleanUp(async () => {
  await compare(options.against === '' ? await otherSystems() : packages(options.against));
  if (stateBytes > 0) await catchUp();
});
