import { setTimeout as sleep } from 'node:timers/promises';
import { testedTarballs } from '../../../test/support/process/tarballs.ts';
import { EtcdDriver } from '../etcd/driver.ts';
import { median, printTable, progress } from '../lib/program.ts';
import { printRatios, quotients, type RatioRow, type Target } from '../lib/ratios.ts';
import { RELEASE } from '../lib/release.ts';
import { memoryMiB, processorMs } from '../lib/vitals.ts';
import { etcdSystem, flotillaSystem, releasedTarball, type Servers, type System } from './systems.ts';

const NAMES = ['Flotilla', RELEASE, 'etcd'] as const;
type Name = (typeof NAMES)[number];

interface Scene {
  readonly name: string;
  readonly begin: (servers: Servers) => Promise<AsyncDisposable | undefined>;
  /** For the ratio of CPU times. */
  readonly targets?: Partial<Record<Name, Target>>;
}

const SCENES: readonly Scene[] = [
  { name: 'Empty', begin: async () => undefined, targets: { etcd: { most: 1 } } },
  {
    name: 'Ten watchers',
    begin: (servers) => servers.open({ watchers: 10, leases: 0 }),
    targets: { etcd: { most: 1.5 } },
  },
  {
    name: 'Ten leases',
    begin: (servers) => servers.open({ watchers: 0, leases: 10 }),
  },
  { name: 'After loading 100 MB', begin: (servers) => servers.load().then(() => undefined) },
];

interface Cost {
  /** Of all three servers. */
  readonly millicores: number;
  /** Of the server that has the most. */
  readonly mebibytes: number;
}

async function costOf({ pids }: Servers, periodMs: number): Promise<Cost> {
  const usedMs = (): number => pids.reduce((sum, pid) => sum + processorMs(pid), 0);
  const beforeMs = usedMs();
  await sleep(periodMs);
  return {
    millicores: (1_000 * (usedMs() - beforeMs)) / periodMs,
    mebibytes: Math.max(...pids.map((pid) => memoryMiB({ pid }))),
  };
}

/** Returns the costs by scene and system. The systems run at the same time, so that they meet the same conditions. */
async function measureRound(systems: readonly System[], periodMs: number): Promise<Cost[][]> {
  await using running = new AsyncDisposableStack();
  const all: Servers[] = [];
  for (const start of systems) all.push(running.use(await start()));
  const costs: Cost[][] = [];
  for (const { name, begin } of SCENES) {
    progress(`  ${name}`);
    await using clients = new AsyncDisposableStack();
    for (const servers of all) clients.use(await begin(servers));
    await sleep(periodMs);
    costs.push(await Promise.all(all.map((servers) => costOf(servers, periodMs))));
  }
  return costs;
}

/** Prints the CPU time and memory of a small idle cluster, beside the last release and etcd. */
export async function compareIdleClusters(roundCount: number, periodMs: number): Promise<void> {
  const driver = await EtcdDriver.build();
  progress('building the packages');
  const systems = [
    await flotillaSystem((await testedTarballs()).flotilla),
    await flotillaSystem(releasedTarball(RELEASE)),
    etcdSystem(driver),
  ];
  const rounds: Cost[][][] = [];
  while (rounds.length < roundCount) {
    progress(`round ${rounds.length + 1} of ${roundCount}`);
    rounds.push(await measureRound(systems, periodMs));
  }
  const figure = (round: Cost[][], scene: number, name: Name, of: keyof Cost): number =>
    round[scene]?.[NAMES.indexOf(name)]?.[of] as number;
  const cells = (scene: number, of: keyof Cost): string[] =>
    NAMES.map((name) => median(rounds.map((round) => figure(round, scene, name, of))).toFixed(0));
  printTable(
    ['Cluster', ...NAMES.map((name) => `Millicores, ${name}`), ...NAMES.map((name) => `MiB, ${name}`)],
    SCENES.map(({ name }, at) => [name, ...cells(at, 'millicores'), ...cells(at, 'mebibytes')]),
  );
  const ratio = ({ name, targets }: Scene, at: number, other: Name): RatioRow => ({
    name: `${name}: CPU / ${other}`,
    ...quotients(
      rounds.map((round) => [
        figure(round, at, 'Flotilla', 'millicores'),
        figure(round, at, other, 'millicores'),
      ]),
    ),
    ...(targets?.[other] && { target: targets[other] }),
  });
  printRatios(SCENES.flatMap((scene, at) => NAMES.slice(1).map((other) => ratio(scene, at, other))));
}
