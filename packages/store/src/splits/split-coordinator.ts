import { DecodeError } from '@flotilla/base';
import { type ControllerGroup, groupOf } from '@flotilla/controller';
import { splitRule } from '@flotilla/wire/internal/extent';
import { enumeration, extensibleMessage, struct, u8, u16, type ValueOf } from '@flotilla/wire/layout';
import type { Changes } from '../admin/changes.ts';
import { failure, objectOf, type Respond } from '../admin/replies.ts';
import { ClusterView, type Reports } from '../background/cluster-view.ts';
import type { Deferrals } from '../background/deferrals.ts';
import { conflictWith, obstacleTo } from '../background/obstacles.ts';
import type { AutoRebalance } from '../balancing/auto-rebalance.ts';
import type { FeatureContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import { HalfPlacer } from './half-placer.ts';
import { hasSplitPolicy, splitCauses } from './policy.ts';

/** How often waiting halves and the disks of an open split are checked. */
const CHECK_MS = 10_000;

const splitRequest = extensibleMessage(
  struct({ shard: u16, depth: u8, rule: splitRule, cause: enumeration(splitCauses, 'size') }),
);
export type SplitRequest = ValueOf<typeof splitRequest>;

interface SplitCoordinatorOptions {
  readonly changes: Pick<Changes, 'decided'>;
  readonly rebalance: Pick<AutoRebalance, 'startMoves'>;
  readonly deferrals: Deferrals;
  readonly surveyStores: (done: (reports: Reports) => void) => void;
}

const BUSY = failure('overloaded', 'the controller cannot start a split now', 'backoff');

/** Runs on the controller's leader. It opens the splits that stores request, and places the halves of each split. */
export class SplitCoordinator {
  readonly #context: FeatureContext;
  readonly #options: SplitCoordinatorOptions;
  readonly #check: PeriodicTask;
  readonly #counts = new Map<string, number>(splitCauses.map((cause) => [cause, 0]));
  readonly #halves: HalfPlacer;
  #isSurveying = false;

  constructor(context: FeatureContext, options: SplitCoordinatorOptions) {
    this.#context = context;
    this.#options = options;
    this.#halves = new HalfPlacer(options.rebalance, options.deferrals);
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
    const kind = `${request.cause}-split` as const;
    const conflict = config && conflictWith(kind, new ClusterView(config));
    if (conflict !== undefined) this.#options.deferrals.record(kind, conflict);
    if (config === undefined || conflict !== undefined || this.#isSurveying) reply(BUSY);
    else this.#survey((reports) => this.#open(request, reports, reply));
  }

  reconcile(): void {
    this.#halves.observe(this.#context.config());
    if (this.#context.config().extensions?.split === undefined) this.#check.makeDue();
  }

  tick(): void {
    const controller = this.#controller();
    if (this.#context.host.replica(0)?.isLeader !== true) this.#halves.forget();
    if (controller === undefined || this.#isSurveying || !this.#check.takeIfDue()) return;
    if (this.#halves.mayPlace(new ClusterView(controller.config)))
      this.#survey((reports) => this.#placeHalves(reports));
    else if (controller.config.extensions?.split !== undefined)
      this.#survey((reports) => this.#cancelIfFull(reports));
  }

  storeStats(): { readonly automaticSplits: ReadonlyMap<string, number> } {
    return { automaticSplits: new Map(this.#counts) };
  }

  #open(request: SplitRequest, reports: Reports, reply: Respond): void {
    const { cause, ...split } = request;
    const { shard } = split;
    const config = this.#controller()?.config;
    if (config === undefined) {
      reply(BUSY);
      return;
    }
    const view = new ClusterView(config, reports);
    const kind = `${cause}-split` as const;
    const obstacle = obstacleTo({ kind, shard }, view);
    const lacksSpace = obstacle?.kind === 'no-space';
    // The shard's leader reports a lack of space itself.
    this.#options.deferrals.record(kind, lacksSpace ? undefined : obstacle);
    if (obstacle !== undefined) {
      const why = `shard ${shard} cannot split now, because ${obstacle.text}`;
      reply(lacksSpace ? failure('no-space', why) : failure('overloaded', why, 'backoff'));
      return;
    }
    this.#halves.noteSplit(shard, view);
    this.#options.changes.decided({ kind: 'splitShard', ...split, isAutomatic: true }, (answer) => {
      if (answer.ok && objectOf(answer.result).changed === true) {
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

  #placeHalves(reports: Reports): void {
    const controller = this.#controller();
    if (controller !== undefined) this.#halves.place(new ClusterView(controller.config, reports), controller);
  }

  #survey(done: (reports: Reports) => void): void {
    this.#isSurveying = true;
    this.#options.surveyStores((reports) => {
      this.#isSurveying = false;
      done(reports);
    });
  }

  /** Undefined unless this store leads the controller group, and the policy allows splits. A standby places halves too. */
  #controller(): ControllerGroup | undefined {
    const replica = this.#context.host.replica(0);
    const controller = replica?.isServing === true ? (replica.machine as ControllerGroup) : undefined;
    return controller && hasSplitPolicy(controller.config) ? controller : undefined;
  }
}
