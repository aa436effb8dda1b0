import { type Prng, runTask, type Task } from '@flotilla/base';
import type { SimCluster } from '../../sim-cluster.ts';
import type { SimClient } from '../../world/sim-client.ts';
import { EXPIRING_PREFIX } from '../keys.ts';
import type { Recorder } from '../recorder.ts';
import type { Activity } from './activity.ts';
import { Application, attempt } from './application.ts';
import { Backups } from './backups.ts';
import { Bank } from './bank.ts';
import { Caller, type CallerContext, FINAL_TIMEOUTS_MS } from './caller.ts';
import { type CoordinationCounts, emptyCounts } from './counts.ts';
import { Fencing } from './fencing.ts';
import { Lists } from './lists.ts';
import { Locks } from './locks.ts';
import { Points } from './points.ts';
import { Shifts } from './shifts.ts';
import { Snapshots, SnapshotWrites } from './snapshots.ts';
import { Watches } from './watches.ts';
import type { Workload } from './workloads.ts';

type ActivityMaker = (options: CoordinationLoadOptions) => Activity;

const activityOf: Record<
  Exclude<Workload, 'plain' | 'coordination' | 'backup' | 'snapshot'>,
  ActivityMaker
> = {
  bank: () => new Bank(),
  append: () => new Lists(),
  skew: () => new Shifts(),
  fencing: () => new Fencing(),
  locks: () => new Locks(),
  watch: ({ cluster, shardCountMax, hasLargeValues }) =>
    new Watches(cluster.world, shardCountMax, hasLargeValues),
};

/** Mean pause between two backups of one caller. */
const BACKUP_PAUSE_MS = 500;
const POINT_PAUSE_MS = 100;
const SNAPSHOT_PAUSE_MS = 100;

function makersOf(workload: Exclude<Workload, 'plain'>): readonly ActivityMaker[] {
  if (workload === 'coordination') return Object.values(activityOf);
  if (workload === 'snapshot') return [activityOf.bank, ({ cluster }) => new SnapshotWrites(cluster.world)];
  // Transfers, and every kind of plain write.
  return workload === 'backup' ? [activityOf.bank, activityOf.watch] : [activityOf[workload]];
}

export interface CoordinationLoadOptions {
  readonly workload: Exclude<Workload, 'plain'>;
  readonly cluster: SimCluster;
  readonly recorder: Recorder;
  readonly random: Prng;
  readonly clockSpreadMs: CallerContext['clockSpreadMs'];
  readonly hasLargeValues: boolean;
  /** The shard count after the last doubling that the run may have; undefined with key ranges. */
  readonly shardCountMax: number | undefined;
  readonly skipsBackup: (random: Prng) => boolean;
}

/** The clients of a workload with transactions or watches. */
export class CoordinationLoad {
  readonly counts: CoordinationCounts = emptyCounts();
  readonly #options: CoordinationLoadOptions;
  readonly #context: CallerContext;
  readonly #activities: readonly Activity[];
  /** Empty if the workload takes no backups. */
  readonly #backups: readonly Activity[];
  readonly #points: readonly Activity[];
  readonly #snapshots: readonly Activity[];

  constructor(options: CoordinationLoadOptions) {
    const { workload, cluster, recorder, hasLargeValues, clockSpreadMs } = options;
    this.#options = options;
    this.#context = {
      recorder,
      events: cluster.world.events,
      counts: this.counts,
      hasLargeValues,
      clockSpreadMs,
    };
    this.#activities = makersOf(workload).map((make) => make(options));
    this.#backups =
      workload === 'coordination' || workload === 'backup'
        ? [new Backups(cluster.world, options.skipsBackup)]
        : [];
    this.#points = this.#backups.map(() => new Points(cluster.world, options.skipsBackup));
    this.#snapshots = this.#activities.flatMap((each) =>
      each instanceof SnapshotWrites ? [new Snapshots(each)] : [],
    );
  }

  /** Some of the keys that the workload will write. */
  get keys(): readonly string[] {
    return [EXPIRING_PREFIX, ...this.#activities.flatMap(({ keys = [] }) => keys)];
  }

  startClient(name: string, callers: number, thinkMs: number): Application {
    return this.#start(name, this.#activities, callers, thinkMs);
  }

  /**
   * Starts the applications that take backups, restore points or snapshots. Each has its own client, which crashes less often than the
   * others.
   */
  startCopiers(): readonly Application[] {
    if (this.#snapshots.length > 0) return [this.#start('reporter', this.#snapshots, 3, SNAPSHOT_PAUSE_MS)];
    if (this.#backups.length === 0) return [];
    return [
      this.#start('backup', this.#backups, 2, BACKUP_PAUSE_MS),
      this.#start('archiver', this.#points, 1, POINT_PAUSE_MS),
    ];
  }

  #start(name: string, activities: readonly Activity[], callers: number, thinkMs: number): Application {
    const { cluster, random } = this.#options;
    return new Application({
      name,
      cluster,
      random: random.fork(name),
      context: this.#context,
      activities,
      callers,
      thinkMs,
    });
  }

  /** Starts the final checks of all activities. Returns a function that counts the unfinished ones. */
  finish(client: SimClient): () => number {
    return this.#finish(client, [...this.#activities, ...this.#backups, ...this.#points, ...this.#snapshots]);
  }

  /** Like {@link finish}, for backups only. */
  finishBackups(client: SimClient): () => number {
    return this.#finish(client, this.#backups);
  }

  #finish(client: SimClient, activities: readonly Activity[]): () => number {
    const { id, timers } = client;
    let left = activities.length;
    function* finish(activity: Activity, caller: Caller): Task {
      while (!(yield* attempt(activity.finish(caller))));
      left--;
    }
    for (const [at, activity] of activities.entries()) {
      const name = `${id}.${at + 1}`;
      const caller = new Caller(
        name,
        client,
        this.#options.random.fork(name),
        this.#context,
        FINAL_TIMEOUTS_MS,
      );
      // A call can fail at once, so time must pass between the steps.
      runTask(finish(activity, caller), { schedule: (step) => timers.set(1, step) });
    }
    return () => left;
  }
}
