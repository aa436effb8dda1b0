import type { StoreId } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import { RESTORE_IN_PROGRESS } from '../admin/findings/restore.ts';
import { shardReports } from '../admin/moves/move-plan.ts';
import type { StoreReport } from '../admin/status/report.ts';

export type Reports = ReadonlyMap<StoreId, StoreReport>;

/** The size and the load of a shard. */
export interface ShardWeight {
  /** Keys, and values that are not cold. */
  readonly bytes: number;
  /** The only unit of load: operations per second, where every 4 KiB count as one more. Undefined until it is measured. */
  readonly work: number | undefined;
}

/** What the config and a survey of the stores say about the cluster. Without reports, it shows only what the config does. */
export class ClusterView {
  readonly config: ClusterConfig;
  readonly reports: Reports;
  #shards: ReturnType<typeof shardReports> | undefined;

  constructor(config: ClusterConfig, reports: Reports = new Map()) {
    this.config = config;
    this.reports = reports;
  }

  /** Undefined if no leader has reported the shard. */
  weightOf(shard: number): ShardWeight | undefined {
    this.#shards ??= shardReports(this.reports);
    const report = this.#shards.get(shard);
    return report && { bytes: report.bytes, work: report.rate?.work };
  }

  /** The work of each group that a store leads, by gid. */
  workLedBy(storeId: StoreId): ReadonlyMap<number, number> {
    const led = this.reports.get(storeId)?.replicas.filter(({ gid, role }) => gid !== 0 && role === 'leader');
    return new Map(
      led?.map(({ gid, serving }) => [gid, serving.reduce((sum, { rate }) => sum + (rate?.work ?? 0), 0)]),
    );
  }

  /** The work of all groups that a store leads. */
  workOf(storeId: StoreId): number {
    return [...this.workLedBy(storeId).values()].reduce((sum, work) => sum + work, 0);
  }

  get isBackingUp(): boolean {
    return [...this.reports.values()].some(({ hasBackup }) => hasBackup);
  }

  /** Stores of all versions report a restore by the text of its finding. */
  get isRestoring(): boolean {
    return [...this.reports.values()].some(({ vitals }) =>
      vitals.conditions.some(({ what }) => what === RESTORE_IN_PROGRESS),
    );
  }
}
