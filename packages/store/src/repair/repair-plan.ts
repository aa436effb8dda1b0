import { IncomingData, type StoreDisk, type StoreId } from '@flotilla/base';
import {
  bestReceivers,
  isUsable,
  type KnownStore,
  knownStores,
  weakens,
} from '@flotilla/base/internal/store-choice';
import { INCOMING_PER_STORE_MAX, intendedStores, policyOf, type RepairCommand } from '@flotilla/controller';
import { wouldLeaveRegions } from '@flotilla/controller/internal/prefix-check';
import { type ClusterConfig, type GroupRecord, incomingReplica } from '@flotilla/wire';

/** Decides which replicas self-repair replaces, and on which stores. */

export interface GroupHealth {
  /** The group has a leader and a quorum of healthy replicas. */
  readonly hasQuorum: boolean;
  /** Size of its keys and values. */
  readonly bytes: number;
}

export interface RepairFacts {
  readonly config: ClusterConfig;
  /** The stores that have been down for longer than the policy allows or have a proof against them, with their downtime in ms. */
  readonly overdue: ReadonlyMap<StoreId, number>;
  /** The stores that answered the survey. */
  readonly live: ReadonlyMap<StoreId, Omit<StoreDisk, 'storeId'>>;
  readonly healthOf: (group: GroupRecord) => GroupHealth;
}

export type Obstacle = 'quorum' | 'stores' | 'space' | 'domains' | 'prefix' | 'policy';

export interface RepairPlan {
  readonly repairs: readonly RepairCommand[];
  /** The gids of the groups that cannot be repaired, by reason. */
  readonly blocked: ReadonlyMap<Obstacle, readonly number[]>;
}

/** A store's load, including the replicas that are being copied to it. */
interface Candidate extends KnownStore {
  incoming: number;
}

export function holdsReplicas({ controller, groups }: ClusterConfig, storeId: StoreId): boolean {
  const isThere = ({ replicas }: GroupRecord): boolean => replicas.some((place) => place.storeId === storeId);
  return isThere(controller) || groups.some(isThere);
}

/**
 * Whether so many stores are down that the cause is probably shared, or that the observer itself is cut off. Copying
 * all their replicas could overload the rest. Stores that are down and hold nothing do not count.
 */
export function isWidespreadOutage(config: ClusterConfig, down: readonly StoreId[]): boolean {
  if (down.length < 2) return false;
  const inUse = down.filter((storeId) => holdsReplicas(config, storeId)).length;
  return inUse > 1 && 3 * inUse > config.stores.length - down.length + inUse;
}

/**
 * Plans the replacements for the stores that have been down too long. Groups that only have to wait for another
 * change appear in neither part of the plan.
 */
export function planRepairs(facts: RepairFacts): RepairPlan {
  const { config, overdue, healthOf } = facts;
  const data = new IncomingData();
  const candidates = candidatesOf(facts, data);
  const repairs: RepairCommand[] = [];
  const blocked = new Map<Obstacle, number[]>();
  for (const group of [config.controller, ...config.groups]) {
    const from = intendedStores(config, group).find((storeId) => overdue.has(storeId));
    if (from === undefined) continue;
    const { hasQuorum, bytes } = healthOf(group);
    if (hasQuorum && mustWait(facts, group, from)) continue;
    const choice = hasQuorum ? chooseTarget(facts, group, from, candidates, data) : 'quorum';
    if (typeof choice === 'string') {
      blocked.set(choice, [...(blocked.get(choice) ?? []), group.gid]);
    } else if (choice.incoming < INCOMING_PER_STORE_MAX) {
      reserve(data, choice, bytes);
      repairs.push({
        kind: 'repair',
        gid: group.gid,
        from,
        to: choice.storeId,
        downMs: Math.floor(overdue.get(from) ?? 0),
      });
    }
  }
  return { repairs, blocked };
}

/** Whether a repair must wait. A drain, or a change that copies to a running store, finishes first. */
function mustWait({ config, overdue }: RepairFacts, group: GroupRecord, from: StoreId): boolean {
  const incoming = incomingReplica(group.change);
  if (incoming !== undefined && !overdue.has(incoming.storeId)) return true;
  const staying = intendedStores(config, group).filter((storeId) => storeId !== from);
  return config.stores.some(({ storeId, draining }) => draining && staying.includes(storeId));
}

function candidatesOf(
  { config, overdue, live, healthOf }: RepairFacts,
  data: IncomingData,
): readonly Candidate[] {
  const groups = [config.controller, ...config.groups];
  const reports = config.stores.map(({ storeId }) => {
    const up = live.has(storeId) && !overdue.has(storeId);
    return { ...live.get(storeId), storeId, up };
  });
  const stores = knownStores(config, reports, groups);
  const candidates = new Map(stores.map((store) => [store.storeId, { ...store, incoming: 0 }]));
  for (const group of groups) {
    const receiver = candidates.get(incomingReplica(group.change)?.storeId ?? '');
    // The change of a group without a quorum would occupy the store forever.
    if (receiver !== undefined && isUsable(receiver) && healthOf(group).hasQuorum)
      reserve(data, receiver, healthOf(group).bytes);
  }
  return [...candidates.values()];
}

function reserve(data: IncomingData, candidate: Candidate, bytes: number): void {
  candidate.replicas++;
  candidate.incoming++;
  data.add(candidate, bytes);
}

/** Waits for a store that is running and has room. Among equal ones, it prefers the most free space. */
function chooseTarget(
  { config, healthOf }: RepairFacts,
  group: GroupRecord,
  from: StoreId,
  candidates: readonly Candidate[],
  data: IncomingData,
): Candidate | Obstacle {
  const intended = intendedStores(config, group);
  const voters = candidates.filter(({ storeId }) => intended.includes(storeId));
  const staying = voters.filter(({ storeId }) => storeId !== from);
  const unused = candidates.filter((store) => isUsable(store) && !voters.includes(store));
  if (unused.length === 0) return 'stores';
  const { bytes } = healthOf(group);
  const fitting = unused.filter((store) => data.hasRoom(store, bytes));
  if (fitting.length === 0) return 'space';
  // Replicas do not move back, so a worse placement would outlast the outage. Only a policy makes a repair wait for a region.
  const safe = fitting.filter((store) => !weakens(voters, [...staying, store]));
  const spareBytes = (store: Candidate): number => store.diskFreeBytes - data.bytesOf(store);
  safe.sort((left, right) => spareBytes(right) - spareBytes(left));
  if (safe.length === 0) return 'domains';
  const permitted = safe.filter(({ storeId }) => !wouldLeaveRegions(config, group.gid, storeId));
  if (permitted.length === 0) return 'prefix';
  return bestReceivers({ policy: policyOf(config, group.gid), voters }, from, permitted)[0] ?? 'policy';
}
