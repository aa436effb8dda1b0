import type { ClientCore } from '../core/index.ts';

/** A worker or a schedule. The test kit asks them how much time it can skip. */
export interface Planner {
  hasRunningJobs(): boolean;
  /** Whether one of the client's watches is its own, which it replaces if that expires. */
  isWatching(): boolean;
  /** Returns the cluster's time of its next job, which is in the past if that is overdue, and infinite if there is none. */
  dueAt(signal: AbortSignal): Promise<number>;
}

const planners = new WeakMap<ClientCore, Set<Planner>>();

/** Returns the client's running workers and schedules, which add and delete themselves. */
export function plannersOf(core: ClientCore): Set<Planner> {
  const found = planners.get(core) ?? new Set<Planner>();
  planners.set(core, found);
  return found;
}
