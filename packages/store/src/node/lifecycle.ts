import type { Entry, StoreId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { FrameKind, type StatusProblem } from '@flotilla/wire';
import type { StoreStats } from '../stats.ts';
import { isMigrating } from '../upgrade/migration.ts';
import type { StoreContext } from './context.ts';

/** A part of a store that works in the background. It implements only the hooks that it needs. */
export interface Component {
  /** Called as the store starts, and with each new config. */
  reconcile?(): void;
  /**
   * Called every 50 ms, but only about twice a second while all replicas have quiesced. A new config, a change of a peer's
   * connection and any frame but a config poll are followed by a prompt tick. Other urgent work needs `Host.tickAfter`. Use a
   * `PeriodicTask` for work that is less frequent. While the cluster migrates, see `Lifecycle.registerForMigration`.
   */
  tick?(): void;
  /** Called after each entry that a replica applies, so it must be cheap. */
  applied?(replica: Replica, entry: Entry): void;
  /** Called at the end of each turn of the host. */
  endTurn?(): void;
  stop?(): void;

  /** Offers a peer frame that the host does not handle. Returns true if its kind belongs to this component. */
  onFrame?(from: StoreId, kind: number, body: Uint8Array): boolean;
  /**
   * When `onFrame` is called. The default is only for senders of this store's cluster, because most frames carry no
   * cluster ID: a config from another cluster would remove this cluster's replicas. With `once-joined` it is called for
   * any sender, but not before this store's cluster ID is durable. With `always` an empty store receives frames too.
   */
  readonly acceptsFrames?: 'same-cluster' | 'once-joined' | 'always';
  peerUp?(storeId: StoreId): void;
  peerDown?(storeId: StoreId): void;

  /** The problems to show in the status; see `ConditionSource`. */
  conditions?(): readonly StatusProblem[];
  /** The optional members of the store's stats that this component supplies. */
  storeStats?(): Partial<StoreStats>;
  /** The usage of budgets that all groups share. Usage that remains on an idle store is a leak. */
  budgetsTaken?(): Readonly<Record<string, number>>;
}

/** Calls the hooks of a store's components, always in the order of registration. */
export class Lifecycle {
  readonly #context: Pick<StoreContext, 'links' | 'clusterId' | 'host' | 'config'>;
  readonly #components: Component[] = [];
  readonly #ofMigration: Component[] = [];
  /** The hooks on the request path are called without a search. */
  readonly #withApplied: Component[] = [];
  readonly #withEndTurn: Component[] = [];

  constructor(context: Pick<StoreContext, 'links' | 'clusterId' | 'host' | 'config'>) {
    this.#context = context;
  }

  register<T extends Component>(component: T): T {
    this.#components.push(component);
    if (component.applied !== undefined) this.#withApplied.push(component);
    if (component.endTurn !== undefined) this.#withEndTurn.push(component);
    return component;
  }

  /** Only these components tick while the cluster migrates. All others still receive their other hooks. */
  registerForMigration<T extends Component>(component: T): T {
    this.#ofMigration.push(component);
    return this.register(component);
  }

  reconcile(): void {
    this.#context.host.tickAfter();
    for (const component of this.#components) component.reconcile?.();
  }

  tick(): void {
    const components = isMigrating(this.#context.config()) ? this.#ofMigration : this.#components;
    for (const component of components) component.tick?.();
  }

  applied(replica: Replica, entry: Entry): void {
    for (const component of this.#withApplied) component.applied?.(replica, entry);
  }

  endTurn(): void {
    for (const component of this.#withEndTurn) component.endTurn?.();
  }

  stop(): void {
    for (const component of this.#components) component.stop?.();
  }

  onFrame(from: StoreId, kind: number, body: Uint8Array): void {
    // Idle stores send this frame every second.
    if (kind !== FrameKind.configAsk) this.#context.host.tickAfter();
    const clusterId = this.#context.clusterId();
    const accepts = {
      always: true,
      'once-joined': clusterId !== '',
      'same-cluster': clusterId !== '' && this.#context.links.clusterOf(from) === clusterId,
    };
    for (const component of this.#components) {
      if (accepts[component.acceptsFrames ?? 'same-cluster'] && component.onFrame?.(from, kind, body)) return;
    }
  }

  onPeer(storeId: StoreId, isUp: boolean): void {
    this.#context.host.tickAfter();
    for (const component of this.#components) {
      if (isUp) component.peerUp?.(storeId);
      else component.peerDown?.(storeId);
    }
  }

  conditions(): readonly StatusProblem[] {
    return this.#components.flatMap((component) => component.conditions?.() ?? []);
  }

  stats(): Partial<StoreStats> {
    return Object.assign({}, ...this.#components.map((component) => component.storeStats?.()));
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return Object.assign({}, ...this.#components.map((component) => component.budgetsTaken?.()));
  }
}
