import { Prng, VirtualTime, Xxh64 } from '@flotilla/base';
import { connectOver } from '../connect.ts';
import type { Db } from '../db.ts';
import type { FlotillaError } from '../index.ts';
import { FakeCluster } from './fake-cluster.ts';
import { FakeNetwork } from './fake-network.ts';
import { jsonCodec } from './json-codec.ts';

/** A chain of this many promise continuations takes no virtual time. */
const CONTINUATIONS_MAX = 32;

/** Runs the public client against the fake cluster, advancing virtual time while a promise is pending. */
export class FacadeHarness {
  readonly time: VirtualTime = new VirtualTime();
  readonly network: FakeNetwork = new FakeNetwork(this.time);
  readonly cluster: FakeCluster = new FakeCluster(this.time, this.network, 8, ['s1', 's2', 's3'], [1, 2]);

  connect(endpoints: readonly string[] = ['s1.test:1', 's2.test:1', 's3.test:1']): Promise<Db> {
    const ports = {
      network: this.network,
      timers: this.time,
      clock: this.time,
      random: new Prng(3),
      hasher: new Xxh64(),
      coldCodec: jsonCodec,
    };
    return this.run(connectOver(ports, { endpoints }));
  }

  async run<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    const onSettled = (): void => {
      isSettled = true;
    };
    work.then(onSettled, onSettled);
    for (let step = 0; step < 100_000 && !isSettled; step++) {
      for (let turn = 0; turn < CONTINUATIONS_MAX; turn++) await Promise.resolve();
      if (!isSettled) this.time.runNext();
    }
    return work;
  }

  async failureOf(work: Promise<unknown>): Promise<FlotillaError> {
    return this.run(work).then(
      () => {
        throw new Error('expected the call to fail');
      },
      (error) => error,
    );
  }
}
