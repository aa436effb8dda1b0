import { assert, must, utf8Decode } from '@flotilla/base';
import { type ClusterConfig, pointHeader } from '@flotilla/wire';
import type { ClusterRole, Demotion } from '@flotilla/wire/internal/cluster-role';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import {
  type Resync,
  type StandbyMarker,
  type StandbyRequest,
  type StandbyRole,
  type StandbyState,
  StandbyStep,
  standbyRequest,
  standbyState,
} from '@flotilla/wire/internal/standby';
import { adminCall, fetchConfig } from '../../calls/admin-call.ts';
import { sleep } from '../../calls/timer.ts';
import type { ClientCore } from '../../core/index.ts';
import { errorOf, UnavailableError } from '../../errors.ts';
import { type CallOptions, checkSignal, timeoutOf, watchSignal } from '../../promise-operations.ts';
import { RestoreSteps } from '../backup/restore-steps.ts';
import { noGroups, refusal, SMALL_STEPS_MAX } from '../backup/restore-target.ts';
import { canRetryStep, StandbyStop } from './problems.ts';
import type { StandbyView } from './view.ts';

/** The largest random part of a claim, which separates commands that start together. */
const CLAIM_SPREAD = 2 ** 24;
const SPLIT_POLL_MS = 200;
const REPORT_MS = 5_000;

export type Report = Pick<StandbyMarker, 'newestTime' | 'heartbeatMs' | 'problem'>;
type LastSeen = Partial<Pick<StandbyView, 'config' | 'marker'>>;
type ClaimedRequest = Extract<StandbyRequest, { claim: number }>;
type ClaimingStep =
  | { readonly step: typeof StandbyStep.claim; readonly role: StandbyRole }
  | { readonly step: typeof StandbyStep.reset; readonly resync: Resync };
type WithoutClaim<Request> = Request extends unknown ? Omit<Request, 'claim'> : never;

/** One command's access to a standby or a demoted cluster. Its steps start with `inspect`, and again after any failure. */
export class StandbyCluster {
  readonly core: ClientCore;
  readonly call: CallOptions;
  /** The fencing token of this command. 0 while it has none. */
  #claim = 0;
  #target: { readonly steps: RestoreSteps; readonly shards: readonly number[] } | undefined;
  #lastSeen: LastSeen = {};
  #unwatch = (): void => {};
  #stopReports = (): void => {};

  private constructor(core: ClientCore, { timeout, signal }: CallOptions) {
    this.core = core;
    // The operator has chosen this cluster.
    core.closure.refusesDrill = false;
    this.call = {
      ...(timeout === undefined ? {} : { timeout }),
      ...(signal === undefined ? {} : { signal }),
    };
  }

  static async use<T>(
    core: ClientCore,
    options: CallOptions,
    work: (cluster: StandbyCluster) => Promise<T>,
  ): Promise<T> {
    const cluster = new StandbyCluster(core, options);
    try {
      return await work(cluster);
    } finally {
      cluster.#unwatch();
      cluster.#stopReports();
    }
  }

  get steps(): RestoreSteps {
    return must(this.#target, 'an inspected cluster').steps;
  }

  /** Only for the handling of a failure, because a step that fails returns no view. */
  get lastSeen(): LastSeen {
    return this.#lastSeen;
  }

  /** Reads the config and shard 0. */
  async inspect(): Promise<StandbyView> {
    for (; ; await this.sleep(SPLIT_POLL_MS)) {
      const config = await this.#readConfig();
      this.startSteps(config, 'any');
      const result = await this.steps.submit(0, standbyRequest.encode({ step: StandbyStep.inspect }));
      if (result === undefined) continue;
      const { marker, header, auth, resync } = standbyState.decode(result.value);
      this.#lastSeen = { config, marker };
      const point = marker?.point &&
        header &&
        auth && { ...marker.point, header: pointHeader.decode(header), auth: utf8Decode(auth) };
      return { config, marker, point, resync };
    }
  }

  /** Like `inspect`, but rejects unless shard 0 still has this command's claim. */
  async inspectClaimed(): Promise<StandbyView> {
    const view = await this.inspect();
    if (!this.holds(view)) throw replaced();
    return view;
  }

  /** Waits for the splits and merges of a standby or a demoted cluster, whose commands need the depth of every shard. */
  async #readConfig(): Promise<ClusterConfig> {
    for (; ; await this.sleep(SPLIT_POLL_MS)) {
      const config = await fetchConfig(this.core, this.call);
      this.#lastSeen = { ...this.#lastSeen, config };
      const { doubling, split, merge, standby } = config.extensions ?? {};
      if (merge !== undefined) continue;
      if (split !== undefined && (standby?.role ?? 'primary') !== 'primary') continue;
      if (doubling !== undefined) {
        if (standby?.role === 'standby' && !doubling.paused) continue;
        throw refusal(
          'doubling-open',
          `doubling ${doubling.id} of this cluster must finish first: see \`flotilla status\``,
        );
      }
      if (config.groups.length === 0) throw noGroups();
      return config;
    }
  }

  /** Replaces `steps` by steps for the shards of `config`. Only the steps of a restore use `backupId`. */
  startSteps(config: ClusterConfig, backupId: string): void {
    checkSignal(this.call.signal);
    this.#unwatch();
    const steps = new RestoreSteps(this.core, backupId, shardMapOf(config), timeoutOf(this.call));
    this.#target = { steps, shards: [...config.shards.keys()] };
    this.#lastSeen = { ...this.#lastSeen, config };
    this.#unwatch = watchSignal(this.call.signal, steps);
  }

  /** A command changes nothing before it has a claim. */
  get hasClaim(): boolean {
    return this.#claim !== 0;
  }

  /** Whether a shard has this command's claim. */
  holds({ marker }: Pick<StandbyState, 'marker'>): boolean {
    return marker?.claim === this.#ownClaim;
  }

  /** Chooses a claim above those last seen in shard 0 and in the config. */
  chooseClaim(): void {
    const { config, marker } = this.#lastSeen;
    const { standby } = must(config, 'an inspected cluster').extensions ?? {};
    const highest = Math.max(marker?.claim ?? 0, standby?.claim ?? 0);
    this.#setClaimAbove(highest, highest + 1 + this.core.ports.random.below(CLAIM_SPREAD));
  }

  /** Continues a committed promotion. No claim can follow its commit point, so every run finishes under the same one. */
  adoptClaim({ marker }: StandbyView): void {
    assert(marker?.promotion !== undefined, 'only the claim of a committed promotion is adopted');
    this.#claim = marker.claim;
  }

  /** Lets the command record another role, because the config accepts only one for each claim. */
  incrementClaim(): void {
    this.#setClaimAbove(this.#ownClaim, this.#ownClaim + 1);
  }

  /** Clients order their sites by the claim with which each was opened (docs/internals/standby.md#choosing-a-site). `notBeforeMs` covers a slow clock. */
  raiseClaimToTime(notBeforeMs = 0): void {
    const claim = 1000 * Math.max(Math.floor(this.core.ports.clock.wallMs()), notBeforeMs);
    if (claim > this.#ownClaim) this.#setClaimAbove(this.#ownClaim, claim);
  }

  /** Ends the reports until the command chooses another claim. */
  releaseClaim(): void {
    this.#claim = 0;
  }

  #setClaimAbove(highest: number, claim: number): void {
    assert(claim > highest, () => `claim ${claim} must exceed claim ${highest}`);
    this.#claim = claim;
  }

  get #ownClaim(): number {
    assert(this.hasClaim, 'the command has no claim');
    return this.#claim;
  }

  /** Claims shard 0, which decides between commands. Returns undefined if another has claimed it since `view`. */
  async tryClaimFirst(
    view: StandbyView,
    role: StandbyRole,
    sourceClusterId = '',
  ): Promise<StandbyView | undefined> {
    const [claim, ifClaim] = [this.#ownClaim, view.marker?.claim ?? 0];
    const state = await this.#send(0, { step: StandbyStep.claim, claim, ifClaim, role, sourceClusterId });
    return this.holds(state) ? withFirstShard(view, state) : undefined;
  }

  /** Like `tryClaimFirst`, but rejects if another command has claimed shard 0. */
  async claimFirst(view: StandbyView, role: StandbyRole, sourceClusterId = ''): Promise<StandbyView> {
    const claimed = await this.tryClaimFirst(view, role, sourceClusterId);
    if (claimed === undefined) throw replaced();
    return claimed;
  }

  /** The commit point of a resync. It empties shard 0, unless that has lost this command's claim. */
  async resetFirst(sourceClusterId: string, point: Omit<Resync, 'id'>): Promise<void> {
    const ifClaim = this.#ownClaim;
    this.chooseClaim();
    // A concurrent demotion records its role before it claims a shard. That must not outrank the role of the standby.
    this.#setClaimAbove(ifClaim, this.#claim + CLAIM_SPREAD);
    const claim = this.#claim;
    const resync = { ...point, id: claim };
    const state = await this.#send(0, { step: StandbyStep.reset, claim, ifClaim, sourceClusterId, resync });
    if (!this.holds(state)) throw replaced();
  }

  /** Returns the states of all shards, and the view with that of shard 0. */
  async inspectShards(view: StandbyView): Promise<{ view: StandbyView; states: StandbyState[] }> {
    const states = await this.#eachShard((shard) => this.#send(shard, { step: StandbyStep.inspect }));
    return { view: withFirstShard(view, must(states[0], 'shard 0')), states };
  }

  /** Claims the shards that lack this command's claim, after `claimFirst`. Returns the states of all shards. */
  claimOthers(role: StandbyRole): Promise<StandbyState[]> {
    return this.#claimEach({ step: StandbyStep.claim, role });
  }

  /** Like `claimOthers` for a follower, but also empties the shards that an unfinished resync has not reached. */
  resetOthers(resync: Resync): Promise<StandbyState[]> {
    return this.#claimEach({ step: StandbyStep.reset, resync });
  }

  #claimEach(step: ClaimingStep): Promise<StandbyState[]> {
    const claim = this.#ownClaim;
    return this.#eachShard(async (shard) => {
      for (let ifClaim = 0; ;) {
        const state = await this.#send(shard, { ...step, claim, ifClaim, sourceClusterId: '' });
        const found = state.marker?.claim ?? 0;
        if (found === claim) return state;
        if (found > claim) throw replaced();
        if (found === ifClaim) throw lostState(shard);
        ifClaim = found;
      }
    });
  }

  async #eachShard(step: (shard: number) => Promise<StandbyState>): Promise<StandbyState[]> {
    const { steps, shards } = must(this.#target, 'an inspected cluster');
    const states: StandbyState[] = [];
    await steps.each(shards, SMALL_STEPS_MAX, async (shard) => {
      states[shard] = await step(shard);
    });
    return states;
  }

  /** Sends a step under this command's claim, and rejects if the shard has another. */
  async send(shard: number, request: WithoutClaim<ClaimedRequest>): Promise<StandbyMarker> {
    const { marker } = await this.#send(shard, { ...request, claim: this.#ownClaim });
    if (marker?.claim !== this.#claim) throw replaced();
    return marker;
  }

  async recordRole(role: ClusterRole['role'], shardCount = 0, demotion?: Demotion): Promise<void> {
    await this.#recordRole({ role, claim: this.#ownClaim, shardCount }, demotion);
  }

  /** Names the successor of a demoted cluster. It needs no claim, because it changes nothing if the role has changed since `view`. */
  async recordSuccessor({ config }: StandbyView, successorId: string): Promise<void> {
    const { standby, demotion } = config.extensions ?? {};
    if (standby?.role === 'demoted' && demotion?.successorId === undefined)
      await this.#recordRole(standby, { cause: 'replaced', successorId });
  }

  async #recordRole(role: ClusterRole, demotion: Demotion | undefined): Promise<void> {
    const params = { requestId: this.core.requestId(), ...role, ...(demotion && { demotion }) };
    await adminCall(this.core, 'recordRole', params, this.call);
  }

  /** Tells shard 0 that the command is alive. It runs beside other steps, and stops them if it finds another claim. */
  async report(report: Report): Promise<void> {
    if (!this.hasClaim) return;
    const body = standbyRequest.encode({ step: StandbyStep.report, claim: this.#claim, ...report });
    const steps = new RestoreSteps(this.core, 'any', this.core.routes, REPORT_MS);
    try {
      // A reply that shard 0 has split updates the routes.
      const result = (await steps.submit(0, body)) ?? (await steps.submit(0, body));
      const marker = result && standbyState.decode(result.value).marker;
      if ((marker?.claim ?? 0) > this.#claim) this.steps.stop(replaced());
    } catch (error) {
      if (!canRetryStep(error)) this.steps.stop(error);
    }
  }

  reportRegularly(current: () => Report): void {
    const { timers } = this.core.ports;
    const timer = timers.set(REPORT_MS, () => {
      this.reportRegularly(current);
      void this.report(current());
    });
    this.#stopReports = () => timers.clear(timer);
  }

  /** Rejects once the signal has fired or the client is closed. */
  async sleep(ms: number): Promise<void> {
    await sleep(this.core, ms, this.call.signal);
    checkSignal(this.call.signal);
    const { endReason } = this.core;
    if (endReason !== undefined) throw errorOf(endReason);
  }

  async #send(shard: number, request: StandbyRequest): Promise<StandbyState> {
    const result = await this.steps.submit(shard, standbyRequest.encode(request));
    if (result === undefined) throw new UnavailableError(`shard ${shard} has split; run the command again`);
    const state = standbyState.decode(result.value);
    if (shard === 0) this.#lastSeen = { ...this.#lastSeen, marker: state.marker };
    return state;
  }
}

function withFirstShard(view: StandbyView, { marker, resync }: StandbyState): StandbyView {
  return { ...view, marker, resync };
}

export function replaced(): Error {
  return refusal('replaced', 'another standby command has taken over this cluster: see `flotilla status`');
}

/** Only a loss of committed writes, as in a recovery, separates a shard from the others. */
export function lostState(shard: number): Error {
  return new StandbyStop(
    'digest-mismatch',
    `shard ${shard} is not in the state that shard 0 records, and may have lost writes: load the standby again with \`flotilla standby resync\`, or restore a point into a new cluster`,
  );
}
