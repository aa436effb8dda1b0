import { formatList, groupNameText, type StoreId } from '@flotilla/base';
import { openMovesBlocker } from '@flotilla/controller';
import type { PeerIdentity } from '@flotilla/ports';
import {
  type ClusterConfig,
  clusterFormat,
  type StoreUpgradeStatus,
  type UpgradeStatus,
} from '@flotilla/wire';
import type { FormatReport } from './format-report.ts';

export interface UpgradeFacts {
  readonly config: ClusterConfig;
  readonly targetFormat: number;
  readonly reports: ReadonlyMap<StoreId, FormatReport>;
  /** The handshake of a connected store. Format 1 binaries send no report. */
  readonly peer: (storeId: StoreId) => PeerIdentity | undefined;
}

export function makeUpgradeStatus(facts: UpgradeFacts): UpgradeStatus {
  const { config, targetFormat } = facts;
  const stores = config.stores.map(({ storeId }) => storeStatus(storeId, facts));
  const pendingGroups = pendingGroupsOf(facts);
  const common = {
    format: clusterFormat(config),
    targetFormat,
    stores,
    groups: config.groups.length,
    pendingGroups,
  };
  if (clusterFormat(config) >= targetFormat) {
    return { state: pendingGroups.length > 0 ? 'finalizing' : 'finalized', ...common, blockers: [] };
  }
  const blockers = blockersOf(stores, facts);
  return { state: blockers.length > 0 ? 'blocked' : 'ready', ...common, blockers };
}

function storeStatus(storeId: StoreId, { reports, peer, targetFormat }: UpgradeFacts): StoreUpgradeStatus {
  const report = reports.get(storeId);
  if (report !== undefined) {
    const { formatMax, storageFormat } = report;
    return { storeId, state: formatMax < targetFormat ? 'outdated' : 'upgraded', formatMax, storageFormat };
  }
  const announced = peer(storeId)?.formats;
  if (announced !== undefined && announced[1] < targetFormat) {
    return { storeId, state: 'outdated', formatMax: announced[1], storageFormat: announced[0] };
  }
  return { storeId, state: 'unreachable', formatMax: 0, storageFormat: 0 };
}

/** One replica that has applied the upgrade entry proves that it is committed. */
function pendingGroupsOf({ config, reports, targetFormat }: UpgradeFacts): readonly number[] {
  const replicas = [...reports.values()].flatMap(({ groups }) => groups);
  const switched = new Set(replicas.filter(({ format }) => format >= targetFormat).map(groupNameText));
  return config.groups.filter((group) => !switched.has(groupNameText(group))).map(({ gid }) => gid);
}

function blockersOf(
  stores: readonly StoreUpgradeStatus[],
  { config, targetFormat }: UpgradeFacts,
): readonly string[] {
  const names = (wanted: StoreUpgradeStatus['state']): string =>
    formatList(stores.filter(({ state }) => state === wanted).map(({ storeId }) => storeId));
  const outdated = names('outdated');
  const unreachable = names('unreachable');
  const moves = openMovesBlocker(config);
  const blockers: string[] = [];
  if (outdated !== '') {
    blockers.push(`the binary on ${outdated} does not support format ${targetFormat}: upgrade it`);
  }
  if (unreachable !== '') {
    blockers.push(
      `${unreachable} cannot be reached: start every store with the new binary, or drain and forget it`,
    );
  }
  if (moves !== undefined) blockers.push(moves);
  return blockers;
}
