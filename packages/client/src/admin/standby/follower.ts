import { assert, FlotillaError, must } from '@flotilla/base';
import type { StandbyProblem } from '@flotilla/wire/internal/standby';
import { RefusedError } from '../../errors.ts';
import { checkSignal, watchSignal } from '../../promise-operations.ts';
import { isUnreachable } from '../backup/backup-error.ts';
import type { RestoreSource } from '../backup/ports.ts';
import { applyPoint, checkSecured } from './apply-point.ts';
import { type Report, replaced, type StandbyCluster } from './cluster.ts';
import { loadFirstPoint, openWithData, pointBeingLoaded } from './first-point.ts';
import { claimAsFollower, Silence, STOPPED_MS } from './follower-claim.ts';
import { nameOf, PointFeed, type TakePoint } from './point-feed.ts';
import { canRetryStep, problemOf } from './problems.ts';
import { commitResync, needsResync, planResync } from './resync/resync.ts';
import { checkNamedPrimary } from './resync/source.ts';
import { SourceSuccession } from './source-succession.ts';
import { SpooledPoint } from './spooled-point.ts';
import type { FollowStandbyOptions } from './types.ts';
import { loadedPoint, type PointState, type StandbyView } from './view.ts';

/** The destination is listed four times per interval between points, within these limits. */
const POLL_MS_MIN = 50;
const POLL_MS_MAX = 1_000;
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 5_000;
/** How often the heartbeat and the succession records are read. */
const HEARTBEAT_POLL_MS = 5_000;
/** A promotion that has sent no step for this long, and has not committed, counts as abandoned. */
const ABANDONED_MS = 30_000;
/** How long a follower may continue its point after the signal. A begun point would make a promotion depend on its file. */
const FINISH_MS = 3_000;

type Phase =
  /** The follower has not claimed all shards, or has left them to a promotion. */
  | { readonly name: 'unclaimed' }
  /** It has emptied shard 0. Its next claim empties the others. */
  | { readonly name: 'resyncing'; readonly verified: RestoreSource }
  /** It has claimed all shards, and loads the first point. A resync has already `verified` that point. */
  | { readonly name: 'loading'; readonly verified: RestoreSource | undefined }
  /** It has claimed all shards, which have a complete point. */
  | Following;

interface Following {
  readonly name: 'following';
  readonly feed: PointFeed;
  isApplying: boolean;
}

/** Keeps a standby at the newest point of a destination (docs/internals/standby.md). */
export class Follower {
  readonly #cluster: StandbyCluster;
  readonly #options: FollowStandbyOptions;
  readonly #silence: Silence;
  #phase: Phase = { name: 'unclaimed' };
  #problem: StandbyProblem | undefined;
  #heartbeatMs = 0;
  #retryMs = RETRY_MS_MIN;
  /** True only until the standby has been emptied or has caught up, so that a later fault deletes nothing. */
  #mayResync: boolean;
  /** Whether the follower has seen an empty cluster or a standby, so that a promotion has followed its start. */
  #hasSeenUnpromoted = false;

  constructor(cluster: StandbyCluster, options: FollowStandbyOptions) {
    this.#cluster = cluster;
    this.#options = options;
    this.#silence = new Silence(cluster);
    this.#mayResync = options.resync !== undefined;
  }

  /** `stop` has the signal of the cluster's steps. */
  async run(stop: AbortController): Promise<'aborted' | 'promoted'> {
    const cluster = this.#cluster;
    const { signal } = this.#options;
    if (signal?.aborted === true) return 'aborted';
    const giveUp = (): void => {
      if (this.#phase.name === 'following' && this.#phase.isApplying)
        void cluster.sleep(FINISH_MS).then(
          () => stop.abort(),
          () => {},
        );
      else stop.abort();
    };
    const unwatch = watchSignal(signal, { giveUp });
    cluster.reportRegularly(() => this.#report);
    try {
      for (; ; await cluster.sleep(this.#retryMs)) {
        const end = await this.#attempt()
          .catch((error: unknown) => this.#resyncAfter(error))
          .catch((error: unknown) => this.#onFailure(error));
        if (end === 'promoted') return end;
        if (end === 'replaced') throw replaced();
        this.#retryMs = Math.min(end === 'waiting' ? POLL_MS_MAX : RETRY_MS_MAX, 2 * this.#retryMs);
      }
    } catch (error) {
      if (this.#options.signal?.aborted === true) return 'aborted';
      throw error;
    } finally {
      unwatch();
      stop.abort();
    }
  }

  async #attempt(): Promise<'promoted' | 'replaced' | 'waiting'> {
    const cluster = this.#cluster;
    const view = await cluster.inspect();
    const { marker, point } = view;
    if (marker?.promotion !== undefined && marker.role !== 'demoted') {
      // A resync that starts on an open cluster must not pass for a success.
      if (this.#mayResync && !this.#hasSeenUnpromoted && marker.role === 'primary') throw openWithData();
      return 'promoted';
    }
    this.#hasSeenUnpromoted ||= marker?.role !== 'demoted';
    if (marker?.role === 'promoting') {
      this.#phase = { name: 'unclaimed' };
      cluster.releaseClaim();
      if (!this.#silence.hasLasted(marker.contactAt, ABANDONED_MS)) return 'waiting';
    }
    if (this.#hasClaimed && !cluster.holds(view)) return 'replaced';
    if (point === undefined) {
      const id = (await pointBeingLoaded(cluster, view)) ?? (await this.#options.firstPoint());
      if (id === undefined) return 'waiting';
      await this.#load(view, id);
    } else if (!this.#hasClaimed) {
      await this.#checkSource(view, point);
      await this.#claim(view);
      this.#options.onEvent?.({ event: 'resumed', id: point.id, time: point.time });
    }
    return this.#follow();
  }

  async #load(before: StandbyView, id: string): Promise<void> {
    // Reports need a claim, and opening the point can take long or fail.
    const view = before.marker?.role === 'following' ? await this.#claim(before) : before;
    if (view.marker?.point !== undefined) return;
    const verified = this.#phase.name === 'loading' ? this.#phase.verified : undefined;
    const claim = (closed: StandbyView, source: string): Promise<StandbyView> => this.#claim(closed, source);
    await loadFirstPoint(this.#cluster, view, id, this.#options, claim, verified);
  }

  /** Rethrows unless a resync is allowed and ends the error. The next attempt then loads the emptied cluster. */
  async #resyncAfter(error: unknown): Promise<'waiting'> {
    if (!this.#mayResync || !needsResync(this.#cluster, error)) throw error;
    this.#problem = problemOf(error);
    const plan = await planResync(this.#cluster, this.#options);
    if (plan === undefined) return 'waiting';
    this.#phase = { name: 'unclaimed' };
    this.#problem = undefined;
    await commitResync(this.#cluster, plan, this.#options);
    this.#phase = { name: 'resyncing', verified: plan.source };
    this.#mayResync = false;
    this.#retryMs = RETRY_MS_MIN;
    return 'waiting';
  }

  /** A follower with a wrong destination or key must not replace one that works. */
  async #checkSource({ marker }: StandbyView, point: PointState): Promise<void> {
    const { contactAt, sourceClusterId } = must(marker, 'a standby');
    if (this.#silence.hasLasted(contactAt, STOPPED_MS)) return;
    const ignore = async (): Promise<void> => {};
    try {
      await SpooledPoint.use(this.#options, point.id, ignore);
    } catch (error) {
      // The point may have been pruned, or have an earlier key.
      if (!(await new PointFeed(this.#options, sourceClusterId).next(point, ignore))) throw error;
    }
  }

  async #claim(before: StandbyView, source?: string): Promise<StandbyView> {
    if (this.#hasClaimed) return before;
    const view = await claimAsFollower(this.#cluster, before, source);
    const { point, sourceClusterId } = must(view.marker, 'a claimed cluster');
    if (point !== undefined) this.#startFollowing(sourceClusterId);
    else
      this.#phase = {
        name: 'loading',
        verified: this.#phase.name === 'resyncing' ? this.#phase.verified : undefined,
      };
    return view;
  }

  #startFollowing(sourceClusterId: string): Following {
    if (this.#phase.name !== 'following')
      this.#phase = {
        name: 'following',
        feed: new PointFeed(this.#options, sourceClusterId),
        isApplying: false,
      };
    return this.#phase;
  }

  async #follow(): Promise<never> {
    const cluster = this.#cluster;
    const options = this.#options;
    assert(this.#hasClaimed, 'a follower claims all shards before it applies a point');
    // The previous follower may have advanced until the claim.
    let view = await cluster.inspectClaimed();
    const { sourceClusterId, begun } = must(view.marker, 'a claimed cluster');
    const phase = this.#startFollowing(sourceClusterId);
    const { feed } = phase;
    const succession = new SourceSuccession(options, sourceClusterId, cluster.core.clusterId);
    let [pollMs, heartbeatDueMs] = [POLL_MS_MAX / 4, 0];
    const take: TakePoint = async (state, file) => {
      const { auth, time } = loadedPoint(view);
      if (state.auth !== auth) await checkSecured(cluster, state.auth, options);
      phase.isApplying = true;
      view = await applyPoint(cluster, view, state, file, options).finally(() => {
        phase.isApplying = false;
      });
      checkSignal(options.signal);
      pollMs = Math.max(POLL_MS_MIN, Math.min(POLL_MS_MAX, (state.time - time) / 4));
    };
    if (begun !== undefined) await feed.resume(loadedPoint(view), begun, take);
    for (;;) {
      const isDue = this.#nowMs >= heartbeatDueMs;
      if (isDue) await succession.checkNotReplaced(loadedPoint(view));
      const hasAdvanced = await feed.next(loadedPoint(view), take);
      if (!hasAdvanced && this.#mayResync) checkNamedPrimary(sourceClusterId, options);
      this.#mayResync &&= hasAdvanced;
      const { heartbeatMs, problem: former } = this.#report;
      if (isDue) {
        this.#heartbeatMs = await feed.destination.heartbeatMs(nameOf(loadedPoint(view).id).backupId);
        heartbeatDueMs = this.#nowMs + HEARTBEAT_POLL_MS;
      }
      [this.#problem, this.#retryMs] = [undefined, RETRY_MS_MIN];
      if (former !== undefined || heartbeatMs !== this.#heartbeatMs) await cluster.report(this.#report);
      if (!hasAdvanced) await cluster.sleep(pollMs);
      cluster.steps.throwIfStopped();
    }
  }

  /** Rethrows an error that a retry cannot end. Until the cluster is a standby, that includes a wrong destination or key. */
  async #onFailure(error: unknown): Promise<undefined> {
    const { signal, onEvent } = this.#options;
    if (!(error instanceof FlotillaError) || signal?.aborted === true) throw error;
    const problem = problemOf(error);
    if (problem !== undefined && this.#cluster.lastSeen.marker?.role === 'following') {
      const isNew = problem.message !== this.#problem?.message;
      this.#problem = problem;
      await this.#cluster.report(this.#report);
      if (isNew) onEvent?.({ event: 'stopped', ...problem });
      if (problem.reason === 'digest-mismatch') throw error;
      return;
    }
    const reason = error instanceof RefusedError ? error.reason : '';
    // The next attempt finds out whether a follower or a promotion has taken over.
    if (reason === 'replaced') return;
    const isPaused =
      reason === 'doubling-open' && this.#cluster.lastSeen.config?.extensions?.standby?.role === 'standby';
    if (!isPaused && !isUnreachable(error) && !canRetryStep(error)) throw error;
    onEvent?.({ event: 'retrying', message: error.message.split('; ')[0] ?? '' });
  }

  get #hasClaimed(): boolean {
    return this.#phase.name === 'loading' || this.#phase.name === 'following';
  }

  get #report(): Report {
    return {
      newestTime: this.#phase.name === 'following' ? this.#phase.feed.newestPointTime : 0,
      heartbeatMs: this.#heartbeatMs,
      problem: this.#problem,
    };
  }

  get #nowMs(): number {
    return this.#cluster.core.ports.clock.monoMs();
  }
}
