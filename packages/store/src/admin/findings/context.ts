import { formatList, type StoreId, shell, shellWord } from '@flotilla/base';
import type { ClusterConfig, GroupStatus, StatusProblem } from '@flotilla/wire';
import type { AccessFlags } from '../../ports.ts';
import type { StoreReport } from '../status/report.ts';

/** The input to findings: the desired state and the reports of the stores that responded. */
export interface FindingContext {
  readonly config: ClusterConfig;
  readonly groups: readonly GroupStatus[];
  readonly reports: ReadonlyMap<StoreId, StoreReport>;
  readonly accessFlags?: AccessFlags | undefined;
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
 * Returns the command that restarts a store. Its data directory is not known here, and any other directory
 * would start an empty store, so the command takes it from a variable and fails while that is unset.
 * Kubernetes restarts pods itself, so for a pod the command shows why it is not starting.
 */
export function startCommand(
  { config: { stores }, accessFlags }: Pick<FindingContext, 'config' | 'accessFlags'>,
  storeId: StoreId,
): string {
  const address = stores.find((store) => store.storeId === storeId)?.address;
  if (address === undefined) return '';
  const [, pod, namespace] = /^(\w[\w-]*)\.[^.:]+\.(\w[\w-]*)\.svc[.:]/.exec(address) ?? [];
  if (pod !== undefined && namespace !== undefined)
    return shell`kubectl --namespace ${namespace} describe pod ${pod}`;
  const variable = `DATA_OF_${storeId.replace(/\W/g, '_')}`;
  const words = [
    shell`flotilla store --id ${storeId} --listen ${address}`,
    `--data "\${${variable}:?set it to the existing data directory}"`,
  ];
  const others = stores.filter((store) => store.storeId !== storeId).slice(0, 3);
  if (others.length > 0) words.push(shell`--join ${others.map((store) => store.address).join(',')}`);
  return [...words, ...(accessFlags?.(storeId) ?? []).map(shellWord)].join(' ');
}
