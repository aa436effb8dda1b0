// @module-tag release
import { Prng } from '@flotilla/base';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { Proxies } from '../../support/process/proxies.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { SEAT_SERVER, SeatCallers, SeatCluster } from '../../support/process/seats.ts';
import { until } from '../../support/process/waits.ts';
import { firstSeed as seed, sizeOf } from '../../support/seeds.ts';

const rounds = sizeOf('library-faults');

afterEach(async () => {
  await endAll();
  removeDirectories();
});

test(
  'the seat service is linearizable through kill -9, pauses, partitions, a wiped disk, and five members',
  async () => {
    const proxies = new Proxies();
    onTestFinished(() => proxies.close());
    const cluster = await SeatCluster.start({ proxies });
    const random = new Prng(seed);
    // The short timeouts keep callers moving past a node that does not answer.
    const callers = new SeatCallers(cluster, random.fork('callers'), [300, 300, 300, 1_000, 1_000, 15_000]);
    onTestFinished(() => callers.stop());
    const others = (id: string): string[] => cluster.members.filter((member) => member !== id);

    const faults: ((id: string) => Promise<void>)[] = [
      async (id) => {
        await cluster.process(id).stop('SIGKILL');
        await callers.served(others(id));
        await cluster.start(id);
      },
      async (id) => {
        cluster.process(id).signal('SIGSTOP');
        await callers.served(others(id)).finally(() => cluster.process(id).signal('SIGCONT'));
      },
      async (id) => {
        for (const other of others(id)) {
          proxies.hold(id, other);
          proxies.hold(other, id);
        }
        // The isolated node is called for as long as the others take to serve twice.
        await callers.served(others(id));
        await callers.served(others(id));
        proxies.release();
      },
      (id) => cluster.wipe(id),
      async () => {
        await Promise.all(cluster.members.map((id) => cluster.process(id).stop('SIGKILL')));
        await Promise.all(cluster.members.map((id) => cluster.start(id)));
      },
    ];
    await callers.served();
    for (let round = 0; round < rounds; round++) {
      for (const fault of faults) {
        const leader = await cluster.settled();
        await fault(round === 0 || random.chance(0.5) ? leader : (others(leader)[random.below(2)] as string));
        await callers.served();
      }
    }

    for (const id of ['d', 'e']) await cluster.add(id);
    await callers.served();
    await cluster.remove(await cluster.settled());
    await cluster.remove(others(await cluster.settled())[0] as string);
    await callers.served();

    expect(await callers.check()).toBeGreaterThan(20);
    expect(callers.failures.length).toBeGreaterThan(0);
    await cluster.stop();
  },
  rounds * 360_000,
);

test('no request fails while each process blocks its event loop for 500 ms', async () => {
  const preload = `--import=${import.meta.resolve('../../support/process/blocked-loop.ts')}`;
  const cluster = await SeatCluster.start({ program: () => [preload, ...SEAT_SERVER] });
  const callers = new SeatCallers(cluster, new Prng(seed), Array(8).fill(60_000));
  onTestFinished(() => callers.stop());
  const blocks = (): number => Math.min(...cluster.members.map((id) => cluster.process(id).out.length));
  const before = blocks();
  await until('four blocks of each process', () => blocks() >= before + 4, 120_000);
  // The blocks follow the clock, whereas the number of writes depends on the machine's load.
  await until('more than 20 writes', () => callers.writes > 20, 60_000);
  expect(await callers.check()).toBeGreaterThan(20);
  expect(callers.failures).toEqual([]);
  await cluster.stop();
});
