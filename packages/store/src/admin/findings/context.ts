import { formatList, type StoreId } from '@flotilla/base';
import type { ClusterConfig, GroupStatus, StatusProblem } from '@flotilla/wire';
import type { StoreReport } from '../status/report.ts';

/** The input to findings: the desired state and the reports of the stores that responded. */
export interface FindingContext {
  readonly config: ClusterConfig;
  readonly groups: readonly GroupStatus[];
  readonly reports: ReadonlyMap<StoreId, StoreReport>;
  readonly addProblem: (problem: StatusProblem) => void;
}

export function formatGroup(gid: number): string {
  return gid === 0 ? 'the controller group' : `group ${gid}`;
}

/** Formats any number of groups, as in `groups 1 and 2 and the controller group`. */
export function formatGroups(gids: readonly number[]): string {
  const data = gids.filter((gid) => gid !== 0);
  const parts = data.length === 0 ? [] : [`${data.length === 1 ? 'group' : 'groups'} ${formatList(data)}`];
  if (gids.includes(0)) parts.push('the controller group');
  return parts.join(' and ');
}

/**
 * Returns the command that restarts a store, with a placeholder for its data directory. Kubernetes restarts
 * pods itself, so for a pod the command shows why it is not starting.
 */
export function startCommand({ stores }: ClusterConfig, storeId: StoreId): string {
  const address = stores.find((store) => store.storeId === storeId)?.address ?? 'HOST:PORT';
  const [, pod, namespace] = /^([^.:]+)\.[^.:]+\.([^.:]+)\.svc[.:]/.exec(address) ?? [];
  if (pod !== undefined) return `kubectl --namespace ${namespace} describe pod ${pod}`;
  const others = stores.filter((store) => store.storeId !== storeId).slice(0, 3);
  const join = others.length === 0 ? '' : ` --join ${others.map((store) => store.address).join(',')}`;
  return `flotilla store --id ${storeId} --listen ${address} --data DIRECTORY${join}`;
}
