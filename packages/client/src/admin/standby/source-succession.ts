import { BackupError } from '../backup/backup-error.ts';
import { backupsOf } from '../backup/points/point-chain.ts';
import { lastPeriodOf } from '../backup/succession/period.ts';
import type { Entry, Period } from '../backup/succession/record.ts';
import type { RecordKeys } from '../backup/succession/record-file.ts';
import { SuccessionRecords } from '../backup/succession/records.ts';
import {
  isDemotedAt,
  mayBeReplaced,
  replacementText,
  type SuccessionState,
  stateBefore,
  stateOf,
} from '../backup/succession/state.ts';
import { nameOf } from './point-feed.ts';
import { checksumOf } from './positions.ts';
import { StandbyStop } from './problems.ts';
import type { PromotionFacts, StandbyOptions } from './types.ts';
import type { PointState } from './view.ts';

type Assessment = Pick<PromotionFacts, 'isLossless' | 'isReplica' | 'successorClusterId' | 'finding'>;

/** See docs/internals/standby.md#replicated-destinations. */
const REPLICA = 'the demotion was replicated from another bucket, so this one may lack a later undo';

/** What a standby learns from the succession records about its primary. */
export class SourceSuccession {
  readonly #from: StandbyOptions['from'];
  readonly #records: SuccessionRecords;
  readonly #ownId: string;
  #entries: readonly Entry[] = [];
  #period: Period = { since: 0 };
  /** The backup for whose points the period was read. */
  #backupId = '';

  constructor({ from, signKey, verifyKey }: StandbyOptions & RecordKeys, sourceId: string, ownId: string) {
    this.#from = from;
    this.#records = new SuccessionRecords(from, sourceId, { signKey, verifyKey, ownId });
    this.#ownId = ownId;
  }

  /** Rejects if the writes now go to another cluster, so that the standby does not count as healthy. */
  async checkNotReplaced(point: PointState): Promise<void> {
    const state = await this.#read(point);
    if (!mayBeReplaced(state)) return;
    const advice =
      state.kind === 'replaced'
        ? 'run `flotilla standby resync` with the destination of the new primary'
        : 'run `flotilla standby take-over` with --force on the new primary';
    throw new StandbyStop(
      // Only a proven takeover is a reason for a resync.
      state.kind === 'replaced' ? 'foreign-point' : 'refused',
      `${replacementText(this.#records.clusterId, state)}: ${advice}. If there is none, run \`flotilla standby demote --undo --force\` on the old one`,
    );
  }

  /** Says what a promotion at this point would lose. Records that cannot be read prove nothing. */
  async assess(point: PointState): Promise<Assessment> {
    try {
      const state = await this.#read(point);
      const isLossless = isDemotedAt(state, point.time, checksumOf(point.header.shards));
      if (isLossless && state.kind === 'demoted' && (await this.#records.isReplica(state.demotion)))
        return { isLossless: false, isReplica: true, finding: REPLICA };
      return {
        isLossless,
        successorClusterId: state.kind === 'replaced' ? state.takeover.successorId : undefined,
        finding: state.kind === 'unknown' ? state.finding : undefined,
      };
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      return { isLossless: false, finding: error.message };
    }
  }

  /** Records a promotion that the last `assess` found to be lossless. */
  async recordPromotion({ id, time }: PointState): Promise<void> {
    const state = stateOf(this.#entries, this.#period);
    // An interrupted run may have recorded an earlier point.
    const earlier = state.kind === 'replaced' ? state.takeover : undefined;
    if (earlier?.point?.id === id) return;
    await this.#records.add(
      {
        kind: 'takeover',
        successorId: this.#ownId,
        point: { id, time },
        isExplicit: earlier?.isExplicit ?? false,
      },
      this.#entries,
      this.#period,
    );
  }

  /** The backup of the point may have been pruned, or may not name its origin. The other backups then show the period. */
  async #periodAt({ id, time }: PointState): Promise<Period> {
    const backups = await backupsOf(this.#from).then(
      (all) => all.filter(({ clusterId }) => clusterId === this.#records.clusterId),
      (error: unknown) => {
        // A later backup with another key must not keep the standby from its own points.
        if (!(error instanceof BackupError) || error.reason === 'storage') throw error;
        return [{ id: nameOf(id).backupId, time }];
      },
    );
    const last = await lastPeriodOf(this.#from, backups);
    if (last.since < time) return last;
    return lastPeriodOf(
      this.#from,
      backups.filter((backup) => backup.time <= time),
    );
  }

  async #read(point: PointState): Promise<SuccessionState> {
    this.#entries = await this.#records.read();
    const { backupId: id } = nameOf(point.id);
    if (this.#entries.length > 0 && id !== this.#backupId) {
      this.#period = await this.#periodAt(point);
      this.#backupId = id;
    }
    return stateBefore(this.#entries, this.#period, this.#ownId);
  }
}
