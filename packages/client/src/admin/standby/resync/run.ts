import { must } from '@flotilla/base';
import type { StandbyMarker } from '@flotilla/wire/internal/standby';
import { RefusedError } from '../../../errors.ts';
import type { RestoreSource } from '../../backup/ports.ts';
import { refusal } from '../../backup/restore-target.ts';
import type { StandbyCluster } from '../cluster.ts';
import { demotedWithData, loadFirstPoint, OPEN_ADVICE, pointBeingLoaded } from '../first-point.ts';
import { claimAsFollower, Silence, STOPPED_MS } from '../follower-claim.ts';
import type { ResyncResult, ResyncStandbyOptions } from '../types.ts';
import type { StandbyView } from '../view.ts';
import { checkContinues } from './check-continues.ts';
import { commitResync, needsResync, planResync } from './resync.ts';

const POLL_MS = 500;

/** A resync that ends with the load. It leaves the load to a follower that takes over, and resumes if that one stops (docs/internals/standby.md#resync). */
export class ResyncRun {
  readonly #cluster: StandbyCluster;
  readonly #options: ResyncStandbyOptions;
  readonly #silence: Silence;
  /** The point for which this run has emptied the cluster. It does that at most once. */
  #verified: RestoreSource | undefined;
  #hasSeenLoad = false;

  constructor(cluster: StandbyCluster, options: ResyncStandbyOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#silence = new Silence(cluster);
  }

  async run(): Promise<ResyncResult> {
    const cluster = this.#cluster;
    cluster.reportRegularly(() => ({ newestTime: 0, heartbeatMs: 0, problem: undefined }));
    for (;;) {
      const result = await this.#attempt()
        .catch((error: unknown) => this.#emptyAfter(error))
        .catch((error: unknown) => {
          // The next attempt finds out which command has taken over.
          if (!(error instanceof RefusedError && error.reason === 'replaced')) throw error;
          cluster.releaseClaim();
          return cluster.sleep(POLL_MS);
        });
      if (result !== undefined) return result;
    }
  }

  async #attempt(): Promise<ResyncResult | undefined> {
    const view = await this.#cluster.inspect();
    const marker = standbyMarker(view);
    if (marker.point === undefined) {
      await this.#load(view, marker);
      return undefined;
    }
    if (this.#verified === undefined) await checkContinues(this.#cluster, view, this.#options);
    const { id, time } = marker.point;
    const changed = this.#hasSeenLoad || this.#verified !== undefined;
    return { changed, sourceClusterId: marker.sourceClusterId, point: { id, time } };
  }

  async #load(before: StandbyView, { problem, contactAt }: StandbyMarker): Promise<void> {
    const cluster = this.#cluster;
    this.#hasSeenLoad = true;
    const isOwn = cluster.hasClaim && cluster.holds(before);
    if (!isOwn && problem === undefined && !this.#silence.hasLasted(contactAt, STOPPED_MS)) {
      cluster.releaseClaim();
      this.#options.onWait?.();
      return cluster.sleep(POLL_MS);
    }
    const id = must(await pointBeingLoaded(cluster, before), 'the point of a standby that loads');
    const view = await claimAsFollower(cluster, before);
    if (view.marker?.point === undefined)
      await loadFirstPoint(cluster, view, id, this.#options, async (claimed) => claimed, this.#verified);
  }

  /** Rethrows unless emptying the cluster ends the error. */
  async #emptyAfter(error: unknown): Promise<undefined> {
    const cluster = this.#cluster;
    if (this.#verified !== undefined || !needsResync(cluster, error)) throw error;
    const plan = await planResync(cluster, this.#options);
    if (plan === undefined)
      throw refusal(
        'no-restore-point',
        "the destination has no restore point to load yet, so nothing was deleted: check the primary's archiver, and repeat this command after its first point",
      );
    await commitResync(cluster, plan, this.#options);
    this.#verified = plan.source;
  }
}

function standbyMarker({ marker }: StandbyView): StandbyMarker {
  switch (marker?.role) {
    case 'following':
      return marker;
    case 'demoted':
      throw demotedWithData();
    case 'promoting':
    case 'opening':
      throw refusal(
        'promoting',
        'a promotion of this standby has begun, so nothing was deleted: finish it with `flotilla standby promote`. If it has not fixed its restore point, you can instead start the follower, which ends it after 30 s',
      );
    case 'primary':
    case undefined:
      throw refusal('not-standby', `the cluster is neither a standby nor demoted, ${OPEN_ADVICE}`);
  }
}
