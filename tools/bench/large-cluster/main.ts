import { must } from '../../../packages/base/src/index.ts';
import { Db } from '../../../packages/client/src/index.ts';
import { asFailure } from '../../../packages/testkit/src/checkers/failure.ts';
import { SimCluster, type SimStore } from '../../../packages/testkit/src/internal.ts';
import { Programs, WakingGate } from '../../../packages/testkit/src/user/programs.ts';
import { limits } from '../../../packages/wire/src/index.ts';
import { votersOf, ZONES } from '../../../test/store/large-clusters/inputs.ts';
import { positiveOption, printLine, printTable, progress, readOptions, refuse } from '../lib/program.ts';
import { ResourceModel } from './model.ts';

const options = readOptions(
  'Takes a simulated cluster through a scale-out, the loss of a zone and a rolling restart.',
  {
    stores: { fallback: '100', help: 'stores after the scale-out' },
    added: { fallback: '4', help: 'stores that the scale-out adds' },
    groups: { fallback: '1000', help: 'data groups, each with one shard' },
    restarts: { fallback: '100', help: 'stores after which the rolling restart ends' },
    seed: { fallback: '34', help: 'chooses the latencies of disks and links' },
  },
);
const stores = positiveOption(options, 'stores');
const groups = positiveOption(options, 'groups');
const restarts = Math.min(stores, positiveOption(options, 'restarts'));
const initial = stores - positiveOption(options, 'added');

const GROUPS_PER_JOIN = 256;
const WRITE_INTERVAL_MS = 50;
const TIMEOUT_MS = 30_000;
const RUN_MS_MAX = 3_600_000;
if (initial < ZONES) refuse(`--added: at least ${ZONES} stores must exist before the scale-out`);

const sim = new SimCluster(positiveOption(options, 'seed'), {
  stores,
  groups,
  shards: groups,
  zones: ZONES,
  tuning: {},
  integrityTuning: {},
  pieceBytes: limits.importPieceBytes,
  clockDrift: false,
  wallSpreadMs: 0,
});
const { time, logged, hub, deaf } = sim.world;
const programs = new Programs(time, () => 'the benchmark', asFailure);
const db = new Db(sim.addClient('client', TIMEOUT_MS, { gate: new WakingGate(() => programs.wake()) }).core);
const rows: string[][] = [];
const written: string[] = [];

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await programs.sleep(20);
}

/** Waits until the stores are ready and connected to all others. */
async function start(some: readonly SimStore[]): Promise<void> {
  for (const store of some) store.start();
  const peers = sim.stores.filter(({ isRunning }) => isRunning).length - 1;
  for (const store of some) {
    const node = must(store.node, 'a running store');
    await until(() => [...node.host.connectedPeers()].length === peers && node.readiness().ready);
  }
}

async function joinGroups(): Promise<void> {
  const all = Array.from({ length: groups }, (_, at) => [at + 1, votersOf(at, initial)] as const);
  const joins: Promise<unknown>[] = [];
  while (all.length > 0) joins.push(db.admin.join(Object.fromEntries(all.splice(0, GROUPS_PER_JOIN))));
  // The joins cause hundreds of configs. Stores skip many of them, which shortens this unmeasured step.
  const isSettled = (config = must(sim.newestConfig(), 'a config')): boolean =>
    config.groups.length === groups && config.shards.every(({ intent }) => intent === undefined);
  for (let round = 0; !isSettled(); round++) {
    for (const { id } of sim.stores) deaf.set(id, id);
    await programs.sleep(200);
    deaf.clear();
    // Any change makes the stores fetch the config.
    await db.admin.policy({ movesPerStore: limits.movesPerStoreMax - (round % 2) });
    await programs.sleep(5);
    progress(`config ${sim.newestConfig()?.number}`);
  }
  await Promise.all(joins);
}

async function timedPut(): Promise<number> {
  const [key, startMs] = [`key/${written.length}`, time.monoMs()];
  written.push(key);
  await db.put(key, key);
  return time.monoMs() - startMs;
}

/** Runs the work beside steady writes, for at least a second. A write that fails ends the program. */
async function phase(model: ResourceModel, name: string, work?: () => Promise<unknown>): Promise<void> {
  const suspicions = (): number => logged.get('peer-suspected') ?? 0;
  const before = { ms: time.monoMs(), suspicions: suspicions() };
  const puts: Promise<number>[] = [];
  const done = Promise.all([work?.(), programs.sleep(1_000)]);
  do puts.push(timedPut());
  while ((await Promise.race([done, programs.sleep(WRITE_INTERVAL_MS)])) === undefined);
  const putMs = Math.max(...(await Promise.all(puts)));
  const { frames, bytes, busyMs, queuedMs } = model.take();
  const row = [
    name,
    ((time.monoMs() - before.ms) / 1_000).toFixed(1),
    frames.toLocaleString('en-US'),
    (bytes / 1e6).toFixed(1),
    ...[busyMs, queuedMs, putMs, suspicions() - before.suspicions].map((value) => value.toFixed(0)),
  ];
  rows.push(row);
  progress(row.join('  '));
}

await programs.run(async () => {
  await start(sim.stores.slice(0, initial));
  progress(`${initial} stores are ready`);
  await joinGroups();
  progress(`${groups} groups serve in config ${sim.newestConfig()?.number}`);
  await programs.sleep(1_000);
  const model = new ResourceModel(sim);
  await phase(model, 'Scale-out', async () => {
    await start(sim.stores.slice(initial));
    const { copies } = await db.admin.scale({ groups });
    progress(`copied ${copies} replicas`);
  });
  await phase(model, 'Writes only');
  await phase(model, 'One config change', () => db.admin.policy({ movesPerStore: 5 }));
  await phase(model, 'One status', () => db.admin.status());
  const zone = sim.stores.filter((_, at) => at % ZONES === 0);
  await phase(model, 'Loss of a zone', async () => {
    for (const store of zone) store.powerCut();
    await db.admin.policy({ movesPerStore: 6 });
    while ((await db.admin.status()).groups.some(({ leader }) => leader === '')) await programs.sleep(500);
  });
  await phase(model, 'Return of the zone', () => start(zone));
  await phase(model, `Restart of ${restarts} stores`, async () => {
    for (const store of sim.stores.slice(0, restarts)) {
      let isDrained = false;
      store.node?.drain(5_000, () => {
        isDrained = true;
      });
      await until(() => isDrained);
      store.crash();
      await start([store]);
    }
  });
  const records = await db.getMany(written);
  if (written.some((key, at) => records[at]?.text() !== key)) refuse('an acknowledged write was lost');
}, RUN_MS_MAX);

printTable(
  ['Phase', 'Seconds', 'Frames', 'MB', 'Busy, ms', 'Network queue, ms', 'Slowest put, ms', 'Suspicions'],
  rows,
);
printLine(`${hub.connections} connections are open. All ${written.length} writes were read back.`);
