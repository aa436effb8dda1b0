import { localBytesOf } from '@flotilla/kv';
import { controlFields, type DiskParts, diskPartsOf, limits, readDiskParts } from '@flotilla/wire';
import { success } from '../admin/replies.ts';
import { controlReport, missingStoresOf } from '../admin/survey.ts';
import type { FeatureContext } from '../node/context.ts';
import { isDataReplica } from '../node/data-replicas.ts';

const { count, listOf, resultOf } = controlFields;

/** `groups` has the bytes of each replica's records, in the order of `gids`. `parts` counts all of them as `replicas`. */
type Report = { readonly parts: DiskParts; readonly gids: number[]; readonly groups: number[] };

const perGroup = listOf(limits.groupsMax, count);
const readReport = resultOf<Report>({ parts: readDiskParts, gids: perGroup, groups: perGroup });

/** Serves the account of all data directories. */
export function serveDiskUse(context: FeatureContext): void {
  const { admin, surveys, codec, config } = context;
  const survey = surveys.define('disk-use', controlReport(codec, readReport), () => reportOf(context));
  admin.serve('diskUse', ({ reply }) => {
    survey({}, (reports) => {
      const all = [...reports.values()];
      const largest = new Map<number, number>();
      for (const { gids, groups } of all)
        for (const [at, gid] of gids.entries())
          largest.set(gid, Math.max(largest.get(gid) ?? 0, groups[at] ?? 0));
      const records = sum([...largest.values()]);
      const total = diskPartsOf((name) => sum(all.map(({ parts }) => parts[name])));
      const parts = { ...total, records, replicas: total.replicas - records };
      reply(success({ parts, missingStores: missingStoresOf(config(), reports) }));
    });
  });
}

function reportOf({ host, ports, options }: FeatureContext): Report {
  const replicas = [...host.replicas()].filter(isDataReplica).filter(({ broken }) => broken === undefined);
  const groups = replicas.map(({ machine }) => sum([...machine.shards()].map(localBytesOf)));
  const state = {
    records: 0,
    replicas: sum(groups),
    history: sum(replicas.map(({ machine }) => machine.polls.usage.historyBytes)),
    journals: sum(replicas.map(({ machine }) => machine.journals.usage().bytes)),
    backup: sum(replicas.map(({ machine }) => machine.backups.usage().imageBytes)),
  };
  const { fileBytes = 0, freeBytes: unmerged = 0 } = ports.stateCompactor?.usage() ?? {};
  const adjustment = fileBytes - unmerged - sum(Object.values(state));
  const files = options.fileSizes?.() ?? { log: 0, reserve: 0, other: 0 };
  const gids = replicas.map(({ group }) => group.gid);
  return { parts: { ...state, adjustment, unmerged, ...files }, gids, groups };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
