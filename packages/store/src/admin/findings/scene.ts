import { listed, type StoreId } from '@flotilla/base';
import type { ClusterConfig, GroupStatus, StatusProblem } from '@flotilla/wire';
import type { StoreReport } from '../report.ts';

/** What is looked at for problems: what should be, and what the stores that answered say. */
export interface Scene {
  readonly config: ClusterConfig;
  readonly groups: readonly GroupStatus[];
  readonly reports: ReadonlyMap<StoreId, StoreReport>;
  readonly say: (problem: StatusProblem) => void;
}

export function groupWords(gid: number): string {
  return gid === 0 ? 'the controller group' : `group ${gid}`;
}

/** `groups 1 and 2 and the controller group`, however many of them there are. */
export function groupsWords(gids: readonly number[]): string {
  const data = gids.filter((gid) => gid !== 0);
  const parts = data.length === 0 ? [] : [`${data.length === 1 ? 'group' : 'groups'} ${listed(data)}`];
  if (gids.includes(0)) parts.push('the controller group');
  return parts.join(' and ');
}

/**
 * The line that starts a store which is down. Only the person knows where its data lies. A pod is started by Kubernetes,
 * again and again: there the line shows what keeps it from that.
 */
export function startCommand({ stores }: ClusterConfig, storeId: StoreId): string {
  const address = stores.find((store) => store.storeId === storeId)?.address ?? 'HOST:PORT';
  const [, pod, namespace] = /^([^.:]+)\.[^.:]+\.([^.:]+)\.svc[.:]/.exec(address) ?? [];
  if (pod !== undefined) return `kubectl --namespace ${namespace} describe pod ${pod}`;
  const others = stores.filter((store) => store.storeId !== storeId).slice(0, 3);
  const join = others.length === 0 ? '' : ` --join ${others.map((store) => store.address).join(',')}`;
  return `flotilla store --id ${storeId} --listen ${address} --data DIRECTORY${join}`;
}
