import { LIBRARY_CLUSTER_PREFIX } from '@flotilla/base';
import type { Random } from '@flotilla/ports';
import type { ReplicaPlace } from '@flotilla/wire';
import { GROUP, type NodeContext } from '../context.ts';
import { placesOf } from '../state/roster.ts';
import type { Reports } from './reports.ts';

const JOIN_ADVICE =
  'check dataDir, and that peers lists a running member. For the first start of a new cluster, open all its nodes with join: false';

/**
 * Creates the replica of a node that has none.
 *
 * The first node of `peers` founds a cluster once all of them are connected, empty and have the same list. Every other
 * node creates its replica when a report names its incarnation. An emptied directory has a new incarnation, so it never
 * takes a Raft ID that has voted.
 */
export class Bootstrap {
  readonly #context: NodeContext;
  readonly #reports: Reports;
  readonly #adopt: (clusterId: string, done: () => void) => void;
  #isCreating = false;

  /** `adopt` stores the cluster ID durably. */
  constructor(context: NodeContext, reports: Reports, adopt: (clusterId: string, done: () => void) => void) {
    this.#context = context;
    this.#reports = reports;
    this.#adopt = adopt;
  }

  advance(): void {
    const { id, incarnation } = this.#context;
    if (this.#isCreating || this.#context.replica() !== undefined) return;
    for (const { clusterId, replica } of this.#reports.received.values()) {
      if (replica === undefined) continue;
      const own = placesOf(replica.view).find(
        (place) => place.storeId === id && place.storeIncarnation === incarnation,
      );
      if (own === undefined) continue;
      this.#create(clusterId, own.raftId, replica.view.roster.founders);
      return;
    }
    const founders = this.#founders();
    // After a crash, the ID may be stored already.
    if (founders !== undefined)
      this.#create(this.#context.clusterId() || newClusterId(this.#context.ports.random), 1, founders);
  }

  /** Why a node without a replica still waits; undefined if it only needs the other nodes. */
  obstacle(): string | undefined {
    const { id, peerIds, mayFound } = this.#context;
    const view = this.#reports.newestView();
    if (view?.members.some(({ storeId }) => storeId === id) === true)
      return `node ${id} is empty, and waits for a majority of the other members to admit it again`;
    if (view !== undefined) return `node ${id} is not a member: call addMember on a node of the cluster`;
    if (!mayFound) return `node ${id} is empty, and has found no cluster to join: ${JOIN_ADVICE}`;
    for (const [other, report] of this.#reports.received) {
      if (report.peerIds.length === 0)
        return `node ${other} only joins, and forms no new cluster: ${JOIN_ADVICE}`;
      if (report.peerIds.join() === peerIds.join()) continue;
      return (
        `node ${id} has the peers ${peerIds.join(', ')}, but node ${other} has ${report.peerIds.join(', ')}: give ` +
        'all nodes of a new cluster the same peers'
      );
    }
    return undefined;
  }

  /** Returns the members if this node may found a cluster now. */
  #founders(): readonly ReplicaPlace[] | undefined {
    const { id, incarnation, peerIds, mayFound } = this.#context;
    if (!mayFound) return undefined;
    const [first = id, ...others] = peerIds;
    const { received } = this.#reports;
    if (first !== id || [...received.values()].some(({ clusterId }) => clusterId !== '')) return undefined;
    const founders = [{ raftId: 1, storeId: id, storeIncarnation: incarnation }];
    for (const storeId of others) {
      const report = received.get(storeId);
      if (report?.peerIds.join() !== peerIds.join()) return undefined;
      founders.push({ raftId: founders.length + 1, storeId, storeIncarnation: report.incarnation });
    }
    return founders;
  }

  #create(clusterId: string, raftId: number, founders: readonly ReplicaPlace[]): void {
    this.#isCreating = true;
    const create = (): void =>
      this.#context.host.create(GROUP, raftId, founders, (refused) => {
        if (refused !== undefined) throw new Error(refused);
        this.#reports.sendToAll();
      });
    if (this.#context.clusterId() === '') this.#adopt(clusterId, create);
    else create();
  }
}

export function newClusterId(random: Random): string {
  const words = Array.from({ length: 4 }, () => random.u32().toString(16).padStart(8, '0'));
  return LIBRARY_CLUSTER_PREFIX + words.join('');
}
