import { formatList } from '@flotilla/base';
import type { ClusterConfig, Db } from '@flotilla/client';
import { configBeforeRecovery, fewerVotersNotes } from '@flotilla/client/internal/missing-voters';
import { groupsLackingVoters } from '@flotilla/wire/internal/redundancy';
import { CommandFailure, failureOf } from '../../../framework/failure.ts';
import type { KubernetesObjects, StatefulSet, StateMap } from './objects.ts';
import {
  hasShrunk,
  initialChoiceOf,
  minimumOf,
  type PodStore,
  podStores,
  STORES_MAX,
  TARGET_ADVICE,
  targetOf,
} from './pods.ts';
import { ScaleRun } from './run.ts';
import { checkSpread } from './spread.ts';

const TARGET_AGE_MS_MAX = 15_000;

/** Makes a StatefulSet and its cluster follow the wanted number of stores (docs/internals/kubernetes.md). */
export class Scaler {
  readonly #objects: KubernetesObjects;
  readonly #connect: () => Promise<Db>;
  readonly #log: (text: string) => void;
  #db: Db | undefined;
  #beforeRecovery: ClusterConfig | undefined;
  #run: ScaleRun | undefined;
  #status = 'starting';
  #isReady = false;
  /** By the wall clock, because the monotonic clock stops while a machine is suspended. */
  #targetReadAtMs = 0;

  constructor(objects: KubernetesObjects, connect: () => Promise<Db>, log: (text: string) => void) {
    this.#objects = objects;
    this.#connect = connect;
    this.#log = log;
  }

  /** Whether this process has seen the cluster at its wanted size, and no step has failed since. */
  get isReady(): boolean {
    return this.#isReady;
  }

  /** Takes the next step. After a failure, the next call starts again with the current credentials. */
  async reconcile(): Promise<void> {
    let status: string;
    try {
      status = (await this.#step()) ?? this.#status;
    } catch (error) {
      status = `waiting: ${failureOf(error).report.message}`;
      this.#isReady = false;
      await this.disconnect();
    }
    if (status !== this.#status) this.#log(status);
    this.#status = status;
    try {
      await this.#objects.record(await this.#objects.readState(), { status });
    } catch {
      // The log has the status, and the next call records it.
    }
  }

  async disconnect(): Promise<void> {
    await this.#stopRun();
    await this.#db?.close();
    this.#db = undefined;
  }

  /** Returns the status, if there is a new one. Both objects are read before the config, so an outdated decision fails its patch. */
  async #step(): Promise<string | undefined> {
    let state = await this.#objects.readState();
    const readAtMs = Date.now();
    const set = await this.#objects.readSet();
    if ((set.spec.ordinals?.start ?? 0) !== 0)
      throw new CommandFailure('the pods are not numbered from 0: scale this StatefulSet without the scaler');
    const target = targetOf(set);
    if (this.#run?.target !== target) await this.#stopRun();
    this.#targetReadAtMs = readAtMs;
    // The cluster may need these pods to respond.
    const minimum = minimumOf(state);
    const least = Math.max(target ?? 0, minimum || Math.min(set.spec.replicas, STORES_MAX));
    if (minimum < least || set.spec.replicas < least) return this.#reserve(state, set, least);
    if (target === undefined) throw new CommandFailure(TARGET_ADVICE);

    if (this.#db === undefined) {
      this.#db = await this.#connect();
      this.#beforeRecovery = await configBeforeRecovery(this.#db.admin, this.#db.clusterId);
    }
    const config = await this.#db.admin.config();
    const surplus = podStores(set, config).filter(({ ordinal }) => ordinal >= target);
    const { clusterId } = this.#db;
    checkCluster(state, set, clusterId);
    state = await this.#objects.record(state, { clusterId });
    const needed = Math.max(target, ...surplus.map(({ ordinal, isInUse }) => (isInUse ? ordinal + 1 : 0)));
    if (needed !== minimum) return this.#reserve(state, set, needed);
    if (needed < set.spec.replicas) return this.#resize(set, needed);

    // Once the target has been reached, replicas and leaders stay where self-repair or an operator puts them.
    const isReached = this.#run?.isDone() ?? state.data?.stores === String(target);
    const hasReplicas = config.groups.length > 0 && groupsLackingVoters(clusterId, config).length === 0;
    if (isReached && needed === target && hasReplicas) {
      const status = await this.#finish(this.#db, state, set, surplus);
      return [status, ...fewerVotersNotes(config, this.#beforeRecovery)].join('; ');
    }
    await this.#objects.record(state, { stores: '' });
    const stores = Array.from({ length: target }, (_, ordinal) => `${set.metadata.name}-${ordinal}`);
    if (needed > target) checkSpread(await this.#db.admin.status(), stores);
    if (this.#run === undefined || isReached) {
      // A store that has only read replicas is emptied only if it is named.
      const without = surplus.map(({ storeId }) => storeId);
      // A cluster that has groups keeps its own choice, which an operator may have changed.
      const fewestGroups = config.groups.length === 0 ? initialChoiceOf(set) : undefined;
      this.#run = new ScaleRun(this.#db, { stores, without, fewestGroups }, this.#log, () =>
        this.#checkTargetAge(),
      );
    }
    return this.#run.progress;
  }

  /** A scaler that was suspended must not refill the stores whose pods its successor is removing. */
  #checkTargetAge(): void {
    if (Date.now() - this.#targetReadAtMs <= TARGET_AGE_MS_MAX) return;
    throw new CommandFailure(
      `the StatefulSet was last read over ${TARGET_AGE_MS_MAX} ms ago: scaling continues after the next read`,
    );
  }

  /** Records how many pods are needed, and then adds the missing ones. */
  async #reserve(state: StateMap, set: StatefulSet, count: number): Promise<string | undefined> {
    await this.#objects.record(state, { minReplicas: String(count), stores: '' });
    return count > set.spec.replicas ? this.#resize(set, count) : undefined;
  }

  async #resize(set: StatefulSet, count: number): Promise<string> {
    await this.#objects.resize(set, count);
    return `changing from ${set.spec.replicas} to ${count} pods`;
  }

  async #finish(db: Db, state: StateMap, set: StatefulSet, surplus: readonly PodStore[]): Promise<string> {
    const stores = surplus.map(({ storeId }) => storeId);
    // A forgotten store that restarts would register again, without its draining flag.
    if (stores.length > 0 && !hasShrunk(set)) return `waiting: Kubernetes must delete ${formatList(stores)}`;
    for (const store of stores) {
      await db.admin.forget(store);
      this.#log(`forget ${store}`);
    }
    await this.#objects.record(state, { stores: String(set.spec.replicas) });
    await this.#stopRun();
    this.#isReady = true;
    return `scaled to ${set.spec.replicas} stores`;
  }

  async #stopRun(): Promise<void> {
    await this.#run?.stop();
    this.#run = undefined;
  }
}

/** The config of another cluster would show pods as unused although they hold replicas. */
function checkCluster({ data }: StateMap, { metadata }: StatefulSet, clusterId: string): void {
  if (!data?.clusterId || data.clusterId === clusterId) return;
  throw new CommandFailure(
    `the endpoints belong to cluster ${clusterId}, but the pods to cluster ${data.clusterId}: correct the endpoints. ` +
      `If you have recovered or replaced the cluster, remove clusterId from the ConfigMap ${metadata.name}-scaler`,
  );
}
