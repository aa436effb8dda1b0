import type { Prng } from '@flotilla/base';
import type { SimCluster } from '../sim-cluster.ts';
import type { SimClient } from '../world/sim-client.ts';
import { SimWrite } from './calls.ts';
import type { Recorder } from './recorder.ts';

const NAME = 'brief';
const PAUSE_MS_MAX = 600;
const TIMEOUT_MS = 2_500;

/** One client after another, each of which appends once. It then closes or crashes. Some close before the reply. */
export class ShortLivedClients {
  isBusy = false;
  readonly #cluster: SimCluster;
  readonly #random: Prng;
  readonly #recorder: Recorder;
  readonly #lists: readonly string[];
  #runs = 0;
  #isStopped = false;

  constructor(cluster: SimCluster, random: Prng, recorder: Recorder, lists: readonly string[]) {
    this.#cluster = cluster;
    this.#random = random;
    this.#recorder = recorder;
    this.#lists = lists;
    this.#append(cluster.addClient(NAME));
  }

  stop(): void {
    this.#isStopped = true;
  }

  #append(client: SimClient): void {
    const { core, timers } = client;
    const random = this.#random;
    const key = this.#lists[random.below(this.#lists.length)] as string;
    const call = { kind: 'append', value: `${NAME}:${++this.#runs};` } as const;
    const open = this.#recorder.invoke(NAME, key, call);
    this.isBusy = true;
    if (random.chance(0.2)) timers.set(30 * random.unit(), () => core.close());
    core.submit(
      new SimWrite(key, call, core.deadlineMs(TIMEOUT_MS), (outcome) => {
        this.#recorder.respond(open, outcome);
        this.isBusy = false;
        if (random.chance(0.7)) timers.soon(() => core.close());
        this.#cluster.world.time.set(PAUSE_MS_MAX * random.unit(), () => {
          client.crash();
          if (!this.#isStopped) this.#append(this.#cluster.restartClient(client, this.#runs));
        });
      }),
    );
  }
}
