import { BackupError, isNotFound } from '../backup/backup-error.ts';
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
import type { PointState } from './cluster.ts';
import { nameOf } from './point-feed.ts';
import { checksumOf } from './positions.ts';
import { StandbyStop } from './problems.ts';
import type { PromotionPlan, StandbyOptions } from './types.ts';

type Assessment = Pick<PromotionPlan, 'isLossless' | 'demotedAt' | 'successorClusterId' | 'finding'>;

/** What a standby learns from the succession records about its primary. */
export class SourceSuccession {
  readonly #from: StandbyOptions['from'];
  readonly #records: SuccessionRecords;
  readonly #ownId: string;
  #entries: readonly Entry[] = [];
  #period: Period = { since: 0 };
  /** The last backup whose ancestry was read for the period. */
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
        ? 'run `flotilla standby follow --resync` with the destination of the new primary'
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
      return {
        isLossless,
        demotedAt: state.kind === 'demoted' ? state.demotion.point.time : undefined,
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

  async #read(point: PointState): Promise<SuccessionState> {
    this.#entries = await this.#records.read();
    const { backupId: id } = nameOf(point.id);
    if (this.#entries.length > 0 && id !== this.#backupId) {
      // A standby with a gap has outlived its backup.
      const found = await lastPeriodOf(this.#from, [{ id }]).catch((error: unknown) => {
        if (!isNotFound(error)) throw error;
      });
      this.#period = { since: Math.max(this.#period.since, found?.since ?? 0) };
      this.#backupId = id;
    }
    return stateBefore(this.#entries, this.#period, this.#ownId);
  }
}
