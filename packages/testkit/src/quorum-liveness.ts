import { type ClusterConfig, incomingReplica } from '@flotilla/wire';
import type { SimCluster } from './sim-cluster.ts';

/** Failure modes of a store that is left unhealed. */
export const frozenHarms = ['crash', 'pause', 'cut', 'slow', 'as-it-is'] as const;
export type FrozenHarm = (typeof frozenHarms)[number];

/** A store that stays faulty unless a group needs it for a quorum. */
export interface FrozenStore {
  readonly store: string;
  readonly harm: FrozenHarm;
}

/** A round trip must fit within a lease. Otherwise no leader ever holds one, and moves stall. */
const SLOW_MS = 40;
/**
 * A move copies one chunk per round trip. With tiny chunks, a slower link could not copy all shards in time.
 */
const SLOW_BYTES_PER_MS = 32;
const WATCH_MS = 10;

/**
 * Heals a quorum of every group after the last fault and leaves the other stores faulty, to check that the
 * cluster tolerates a failed minority. If a later config places a group on faulty stores, enough of them are
 * healed to give it a quorum.
 */
export class QuorumHealer {
  readonly #cluster: SimCluster;
  readonly #frozen = new Set<string>();
  #watched: ClusterConfig | undefined;
  #hasEnded = false;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Stores that stay faulty. */
  get frozen(): ReadonlySet<string> {
    return this.#frozen;
  }

  /** Heals everything except those of the given stores, taken in order, that no group needs for a quorum. */
  begin(candidates: readonly FrozenStore[]): void {
    const chosen: FrozenStore[] = [];
    for (const candidate of candidates) {
      this.#frozen.add(candidate.store);
      if (this.#neededForQuorum().length === 0) chosen.push(candidate);
      else this.#frozen.delete(candidate.store);
    }
    const left = chosen.filter(({ harm }) => harm === 'as-it-is').map(({ store }) => store);
    this.#cluster.heal(new Set(left));
    for (const { store, harm } of chosen) {
      this.#cluster.world.events.tell(`${store} stays broken: ${harm}`);
      this.#break(store, harm);
    }
    if (chosen.length > 0) this.#watch();
  }

  end(): void {
    this.#hasEnded = true;
    this.#frozen.clear();
    this.#cluster.heal();
  }

  /** Returns the faulty stores that must be healed for every group to have a quorum. */
  #neededForQuorum(): string[] {
    const config = this.#cluster.newestConfig();
    if (config === undefined) return [];
    return [config.controller, ...config.groups].flatMap((group) => {
      const { replicas, change } = group;
      // A replacement may need a quorum in both configurations.
      const next = replicas.filter((place) => place.raftId !== change?.remove);
      const incoming = incomingReplica(change);
      const configurations = [replicas, incoming === undefined ? next : [...next, incoming]];
      return configurations.flatMap((places) => {
        const alive = places.filter((place) => this.#cluster.isSound(place, group));
        const frozen = alive.map(({ storeId }) => storeId).filter((id) => this.#frozen.has(id));
        const majority = Math.floor(places.length / 2) + 1;
        return frozen.slice(0, Math.max(0, majority - (alive.length - frozen.length)));
      });
    });
  }

  #watch(): void {
    if (this.#hasEnded) return;
    const config = this.#cluster.newestConfig();
    if (config !== this.#watched) {
      this.#watched = config;
      for (const store of new Set(this.#neededForQuorum())) this.#heal(store);
    }
    this.#cluster.world.time.set(WATCH_MS, () => this.#watch());
  }

  #break(id: string, harm: FrozenHarm): void {
    const { world, stores, clients } = this.#cluster;
    const store = this.#cluster.store(id);
    const others = [...stores, ...clients].map((each) => each.id).filter((other) => other !== id);
    switch (harm) {
      case 'crash':
        store.isSupervised = false;
        store.crash();
        return;
      case 'pause':
        store.pause();
        return;
      case 'cut':
        world.links.cut(
          nameOf(id),
          others.flatMap((other) => [`${id}>${other}`, `${other}>${id}`]),
        );
        return;
      case 'slow': {
        const ms = Math.min(SLOW_MS, this.#cluster.options.pieceBytes / SLOW_BYTES_PER_MS);
        for (const other of others) world.links.slow(`${nameOf(id)} from ${other}`, id, other, ms);
        return;
      }
      case 'as-it-is':
        return;
    }
  }

  #heal(id: string): void {
    const { world, stores, clients } = this.#cluster;
    world.events.tell(`${id} is repaired because a quorum needs it`);
    this.#frozen.delete(id);
    world.links.heal(nameOf(id));
    for (const other of [...stores, ...clients]) world.links.heal(`${nameOf(id)} from ${other.id}`);
    this.#cluster.repair(this.#cluster.store(id));
    world.hub.release();
  }
}

function nameOf(store: string): string {
  return `frozen ${store}`;
}
