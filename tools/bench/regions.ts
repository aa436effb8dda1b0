import { type TestCluster, testCluster } from '../../packages/testkit/src/index.ts';
import { median, positiveOption, printTable, progress, readOptions } from './lib/program.ts';

const options = readOptions('Measures three simulated regions with default settings, on virtual time.', {
  minutes: { fallback: '60', help: 'length of the fault-free period' },
});
const minutes = positiveOption(options, 'minutes');

const SEEDS = [1, 2, 3];
const NEAR_MS = 80;
const FAR_MS = 200;
/** Messages between regions take up to this much longer. The round trips in the results exclude it. */
const JITTER = 0.1;
const SAMPLES = 100;
const WRITERS = 8;
/** Each region has a store, and a client that is named after the region. */
const STORES = { eu: 's1', us: 's2', ap: 's3' } as const;
type Region = keyof typeof STORES;

class Scenario {
  readonly #cluster: TestCluster;
  readonly #clients: Readonly<Record<Region, ReturnType<TestCluster['client']>>>;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
    const client = (name: Region) => cluster.client({ name, timeout: 30_000 });
    this.#clients = { eu: client('eu'), us: client('us'), ap: client('ap') };
  }

  /** Moves all leaders to the region, and returns the median latency of a write from there. */
  async writeMs(region: Region): Promise<number> {
    const db = this.#clients[region];
    await db.admin.setPlacement('default', { survive: 'region', leaderRegion: region });
    while ([0, 1].some((gid) => this.#cluster.leaderOf(gid) !== STORES[region]))
      await this.#cluster.advance(500);
    return median(await this.#latenciesMs(() => db.put('key', region)));
  }

  /** Counts the stale reads in a region without a leader that take as long as a round trip to another. */
  async remoteStaleReads(): Promise<number> {
    const latenciesMs = await this.#latenciesMs(() => this.#clients.ap.get('key', { read: 'stale' }));
    return latenciesMs.filter((ms) => ms >= NEAR_MS).length;
  }

  /** The data group stays active, and the controller is idle. */
  async elections(): Promise<number> {
    const db = this.#clients.eu;
    const terms = async (): Promise<number> =>
      (await db.admin.status()).groups.reduce((sum, { term }) => sum + term, 0);
    const before = await terms();
    for (const endMs = this.#cluster.now() + minutes * 60_000; this.#cluster.now() < endMs;) {
      await db.increment('count');
      await this.#cluster.advance(1_000);
    }
    return (await terms()) - before;
  }

  /** Cuts the power of the leaders' region for good, while writers in all regions continue. */
  async loseRegion(): Promise<{ readonly lost: number; readonly pauseMs: number }> {
    const cluster = this.#cluster;
    const acknowledged: string[] = [];
    const endMs = cluster.now() + 10_000;
    let pauseMs = 0;
    const writers = Object.entries(this.#clients).flatMap(([region, db]) =>
      Array.from({ length: WRITERS }, async (_, writer) => {
        for (let count = 0; cluster.now() < endMs; count++) {
          const key = `${region}/${writer}/${count}`;
          const startMs = cluster.now();
          await db.put(key, key);
          acknowledged.push(key);
          pauseMs = Math.max(pauseMs, cluster.now() - startMs);
        }
      }),
    );
    await cluster.advance(3_000);
    cluster.powerCut(STORES.eu);
    await Promise.all(writers);
    const records = await this.#clients.us.getMany(acknowledged);
    return { lost: acknowledged.filter((key, at) => records[at]?.text() !== key).length, pauseMs };
  }

  /** The first call, which may have to connect, is not measured. */
  async #latenciesMs(call: () => Promise<unknown>): Promise<number[]> {
    await call();
    const latenciesMs: number[] = [];
    while (latenciesMs.length < SAMPLES) {
      await this.#cluster.advance(200);
      const startMs = this.#cluster.now();
      await call();
      latenciesMs.push(this.#cluster.now() - startMs);
    }
    return latenciesMs;
  }
}

type Figure = 'near' | 'far' | 'remoteReads' | 'elections' | 'lost' | 'pauseMs';

async function measure(seed: number): Promise<Readonly<Record<Figure, number>>> {
  progress(`seed ${seed}`);
  const machines = Object.fromEntries(
    Object.entries(STORES).map(([region, store]) => [region, [store, region]]),
  );
  const roundTripsMs = [
    ['eu', 'us', NEAR_MS],
    ['eu', 'ap', FAR_MS],
    ['us', 'ap', FAR_MS],
  ] as const;
  using cluster = testCluster({
    seed,
    groups: 1,
    record: false,
    // Unsynchronized clocks would become a fault within the hour.
    clockDrift: false,
    regions: { machines, roundTripsMs, jitter: JITTER },
  });
  const scenario = new Scenario(cluster);
  await cluster.advance(3_000);
  return await cluster.run(
    async () => ({
      far: (await scenario.writeMs('ap')) / FAR_MS,
      near: (await scenario.writeMs('eu')) / NEAR_MS,
      remoteReads: await scenario.remoteStaleReads(),
      elections: await scenario.elections(),
      ...(await scenario.loseRegion()),
    }),
    { withinMs: Math.ceil(minutes + 10) * 60_000 },
  );
}

const rows: readonly (readonly [figure: Figure, title: string, most?: number])[] = [
  ['near', `Round trips per write, quorum ${NEAR_MS} ms away`, 1.2],
  ['far', `Round trips per write, quorum ${FAR_MS} ms away`, 1.2],
  ['remoteReads', `Stale reads of ${SAMPLES} that wait for another region`, 0],
  ['elections', `Elections in ${minutes} fault-free minutes`, 0],
  ['lost', 'Acknowledged writes lost with the leader region', 0],
  ['pauseMs', 'Slowest write during that loss, ms'],
];

const runs = await Array.fromAsync(SEEDS, measure);
printTable(
  ['Measurement', 'Median', 'Seeds', 'Target', 'Result'],
  rows.map(([figure, title, most]) => {
    const values = runs.map((run) => Number(run[figure].toPrecision(3)));
    // What must never happen is judged by the worst seed.
    const judged = most === 0 ? Math.max(...values) : median(values);
    const verdict = most === undefined ? ['', ''] : [`at most ${most}`, judged <= most ? 'met' : 'missed'];
    return [title, String(median(values)), values.join(', '), ...verdict];
  }),
);
