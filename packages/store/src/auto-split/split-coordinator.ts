import { DecodeError, type StoreId } from '@flotilla/base';
import { type ControllerGroup, groupOf } from '@flotilla/controller';
import type { AdminFailure, ClusterConfig } from '@flotilla/wire';
import { isEmptySpan, splitRule } from '@flotilla/wire/internal/extent';
import { poolsOf } from '@flotilla/wire/internal/pools';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { enumeration, extensibleMessage, struct, u8, u16, type ValueOf } from '@flotilla/wire/layout';
import type { Changes } from '../admin/changes.ts';
import { RESTORE_IN_PROGRESS } from '../admin/findings/restore.ts';
import { shardReports } from '../admin/moves/move-plan.ts';
import { failure, objectOf, type Respond } from '../admin/replies.ts';
import type { StoreReport } from '../admin/status/report.ts';
import { type AutoRebalance, mayBalance } from '../balancing/auto-rebalance.ts';
import { previewRebalance, REMAINING_SHARE_MAX, workLoads } from '../balancing/relief.ts';
import { splitProblem } from '../doubling/doubling-check.ts';
import type { FeatureContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import { hasSplitPolicy, splitCauses } from './policy.ts';

/** How often deferred moves and the disks of an open split are checked. */
const CHECK_MS = 10_000;

const splitRequest = extensibleMessage(
  struct({ shard: u16, depth: u8, rule: splitRule, cause: enumeration(splitCauses, 'size') }),
);
export type SplitRequest = ValueOf<typeof splitRequest>;

type Reports = ReadonlyMap<StoreId, StoreReport>;

interface SplitCoordinatorOptions {
  readonly changes: Pick<Changes, 'decided'>;
  readonly rebalance: Pick<AutoRebalance, 'startMoves'>;
  readonly surveyStores: (done: (reports: Reports) => void) => void;
}

const NOT_NOW = failure('overloaded', 'the cluster cannot start this split now', 'backoff');

/** Runs on the controller's leader. It opens the splits that stores request, and balances the groups after each split. */
export class SplitCoordinator {
  readonly #context: FeatureContext;
  readonly #options: SplitCoordinatorOptions;
  readonly #check: PeriodicTask;
  readonly #counts = new Map<string, number>(splitCauses.map((cause) => [cause, 0]));
  #isSurveying = false;
  /** The last split for heat, and the operations by shard before it. Its halves are not measured for some time. */
  #heat: { readonly shard: number; readonly operations: readonly number[] } | undefined;

  constructor(context: FeatureContext, options: SplitCoordinatorOptions) {
    this.#context = context;
    this.#options = options;
    this.#check = new PeriodicTask(context.now, CHECK_MS);
    context.admin.serveInternal('requestSplit', ({ request: { split }, hops, reply }) => {
      if (!(split instanceof Uint8Array)) throw new DecodeError('a request for a split must describe it');
      this.request(splitRequest.decode(split), hops, reply);
    });
  }

  request(request: SplitRequest, hops: number, reply: Respond): void {
    const { host, admin } = this.#context;
    if (host.replica(0)?.isLeader !== true) {
      admin.relay.toLeader(0, { internal: 'requestSplit', split: splitRequest.encode(request) }, hops, reply);
      return;
    }
    // Moves go first, or a steady series of splits would prevent them.
    this.tick();
    const config = this.#controller()?.config;
    if (config === undefined || config.extensions?.split !== undefined || this.#isSurveying) reply(NOT_NOW);
    else this.#survey((reports) => this.#open(request, reports, reply));
  }

  reconcile(): void {
    if (this.#context.config().extensions?.split === undefined) this.#check.makeDue();
  }

  tick(): void {
    const controller = this.#controller();
    if (controller === undefined) this.#heat = undefined;
    if (controller === undefined || this.#isSurveying || !this.#check.takeIfDue()) return;
    if (controller.config.extensions?.split !== undefined)
      this.#survey((reports) => this.#cancelIfFull(reports));
    else if (this.#heat !== undefined || this.#hasUnevenCounts(controller))
      this.#survey((reports) => this.#balance(reports));
  }

  storeStats(): { readonly automaticSplits: ReadonlyMap<string, number> } {
    return { automaticSplits: new Map(this.#counts) };
  }

  #open(request: SplitRequest, reports: Reports, reply: Respond): void {
    const { cause, ...split } = request;
    const { shard } = split;
    const config = this.#controller()?.config;
    const refusal = config && refusalOf(request, config, reports);
    if (config === undefined || refusal !== undefined) {
      reply(refusal ?? NOT_NOW);
      return;
    }
    this.#options.changes.decided({ kind: 'splitShard', ...split, isAutomatic: true }, (answer) => {
      if (answer.ok && objectOf(answer.result).changed === true) {
        this.#heat = cause === 'heat' ? { shard, operations: operationsOf(config, reports) } : undefined;
        this.#counts.set(cause, (this.#counts.get(cause) ?? 0) + 1);
        this.#context.log.log('info', 'automatic-split', { shard, cause });
      }
      reply(answer);
    });
  }

  /** Such a split would hold its space, and block those of all other groups. */
  #cancelIfFull(reports: Reports): void {
    const config = this.#controller()?.config;
    const split = config?.extensions?.split;
    if (config === undefined || split === undefined || split.cancelling) return;
    const group = groupOf(config, config.shards[split.shard]?.owner ?? 0);
    if (group?.replicas.some(({ storeId }) => reports.get(storeId)?.vitals.diskRoom === 'none'))
      this.#options.changes.decided({ kind: 'cancelSplit', id: split.id, isDiskFull: true });
  }

  #hasUnevenCounts(controller: ControllerGroup): boolean {
    return (
      mayBalance(controller.config) && previewRebalance(controller.config, [], controller).moves.length > 0
    );
  }

  /** Evens out the shard counts and, after a split for heat, the load. */
  #balance(reports: Reports): void {
    const controller = this.#controller();
    if (controller === undefined || controller.config.extensions?.split !== undefined) return;
    const { config } = controller;
    const work = this.#takeExpectedWork(config);
    if (!mayBalance(config) || isBackingUpOrRestoring(reports)) return;
    const served = shardReports(reports);
    const sizes = work.map((_, shard) => served.get(shard)?.bytes ?? 0);
    this.#options.rebalance.startMoves(
      previewRebalance(config, workLoads(work, sizes), controller),
      reports,
      [],
    );
  }

  /** Empty unless the last split has divided a hot shard. */
  #takeExpectedWork(config: ClusterConfig): readonly number[] {
    const heat = this.#heat;
    this.#heat = undefined;
    if (heat?.operations.length !== config.shards.length - 1) return [];
    const { shard, operations } = heat;
    if (config.origins?.at(-1)?.parent !== shard || isEmptySpan(shardMapOf(config).extent(shard))) return [];
    const half = (operations[shard] ?? 0) / 2;
    return [...operations.with(shard, half), half];
  }

  #survey(done: (reports: Reports) => void): void {
    this.#isSurveying = true;
    this.#options.surveyStores((reports) => {
      this.#isSurveying = false;
      done(reports);
    });
  }

  /** Undefined unless this store leads the controller group, and the policy allows splits. A standby needs balancing too. */
  #controller(): ControllerGroup | undefined {
    const replica = this.#context.host.replica(0);
    const controller = replica?.isServing === true ? (replica.machine as ControllerGroup) : undefined;
    return controller && hasSplitPolicy(controller.config) ? controller : undefined;
  }
}

/** Checks what the config does not show. The controller checks the rest. */
function refusalOf(
  { shard, cause }: SplitRequest,
  config: ClusterConfig,
  reports: Reports,
): AdminFailure | undefined {
  if (isBackingUpOrRestoring(reports) || !shardReports(reports).has(shard)) return NOT_NOW;
  if (cause === 'heat' && !canMoveHalf(config, reports, shard)) return NOT_NOW;
  return splitProblem(config, reports, shard);
}

/** Indexed by shard. */
function operationsOf({ shards }: ClusterConfig, reports: Reports): number[] {
  const served = shardReports(reports);
  return shards.map((_, shard) => served.get(shard)?.rate?.operations ?? 0);
}

function isBackingUpOrRestoring(reports: Reports): boolean {
  return [...reports.values()].some(
    ({ hasBackup, vitals }) =>
      hasBackup || vitals.conditions.some(({ what }) => what === RESTORE_IN_PROGRESS),
  );
}

/** Whether half of the shard's load may move to a group whose leader would still be less busy than its present one. */
function canMoveHalf(config: ClusterConfig, reports: Reports, shard: number): boolean {
  const record = config.shards[shard];
  if (record === undefined || record.pinned || !mayBalance(config)) return false;
  const operations = operationsOf(config, reports);
  const leaderLoads = new Map<number, number>();
  for (const { replicas } of reports.values()) {
    const led = replicas.filter(({ role }) => role === 'leader');
    const load = led
      .flatMap(({ serving }) => serving)
      .reduce((sum, each) => sum + (operations[each.shard] ?? 0), 0);
    for (const { gid } of led) leaderLoads.set(gid, load);
  }
  const loadMax = REMAINING_SHARE_MAX * (leaderLoads.get(record.owner) ?? 0) - (operations[shard] ?? 0) / 2;
  const gids = poolsOf(config).find(({ shards }) => shards.includes(shard))?.gids ?? [];
  return gids.some((gid) => (leaderLoads.get(gid) ?? loadMax) < loadMax);
}
