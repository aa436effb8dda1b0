import type { Prng } from '@flotilla/base';
import type { SimCluster } from '../../sim-cluster.ts';
import type { SimClient } from '../../world/sim-client.ts';
import type { SimWorld } from '../../world/sim-world.ts';
import type { Recorder } from '../recorder.ts';
import { type Activity, type CoordinationCounts, emptyCounts } from './activity.ts';
import { Application, attempt } from './application.ts';
import { Bank } from './bank.ts';
import { Caller, type CallerContext } from './caller.ts';
import { Fencing } from './fencing.ts';
import { Lists } from './lists.ts';
import { Shifts } from './shifts.ts';
import { runTask, type Task } from './task.ts';
import { Watches } from './watches.ts';
import type { Workload } from './workloads.ts';

const activityOf: Record<Exclude<Workload, 'plain' | 'coordination'>, (world: SimWorld) => Activity> = {
  bank: () => new Bank(),
  append: () => new Lists(),
  skew: () => new Shifts(),
  fencing: () => new Fencing(),
  watch: (world) => new Watches(world),
};

export interface CoordinationLoadOptions {
  readonly workload: Exclude<Workload, 'plain'>;
  readonly cluster: SimCluster;
  readonly recorder: Recorder;
  readonly random: Prng;
  readonly upgrades: boolean;
}

/** The clients of a workload with transactions or watches. */
export class CoordinationLoad {
  readonly counts: CoordinationCounts = emptyCounts();
  readonly #options: CoordinationLoadOptions;
  readonly #context: CallerContext;
  readonly #activities: readonly Activity[];

  constructor(options: CoordinationLoadOptions) {
    const { workload, cluster, recorder, upgrades } = options;
    this.#options = options;
    this.#context = { recorder, events: cluster.world.events, counts: this.counts, upgrades };
    const makers = workload === 'coordination' ? Object.values(activityOf) : [activityOf[workload]];
    this.#activities = makers.map((make) => make(cluster.world));
  }

  startClient(name: string, callers: number, thinkMs: number): Application {
    const { cluster, random } = this.#options;
    return new Application({
      name,
      cluster,
      random: random.fork(name),
      context: this.#context,
      activities: this.#activities,
      callers,
      thinkMs,
    });
  }

  /** Starts the final checks of all activities. Returns a function that counts the unfinished ones. */
  finish(client: SimClient): () => number {
    const { id, timers } = client;
    let left = this.#activities.length;
    function* finish(activity: Activity, caller: Caller): Task {
      while (!(yield* attempt(activity.finish(caller))));
      left--;
    }
    for (const [at, activity] of this.#activities.entries()) {
      const name = `${id}.${at + 1}`;
      const caller = new Caller(name, client, this.#options.random.fork(name), this.#context);
      // A call can fail at once, so time must pass between the steps.
      runTask(finish(activity, caller), (step) => timers.set(1, step));
    }
    return () => left;
  }
}
