import { DecodeError } from '@flotilla/base';
import type { ControllerGroup } from '@flotilla/controller';
import { objectOf, success } from '../admin/replies.ts';
import type { FeatureContext } from '../node/context.ts';
import { isLedGroup } from '../node/data-replicas.ts';
import { AutoRebalance, type AutoRebalanceOptions, mayBalance } from './auto-rebalance.ts';
import { LoadReporter, type LoadReporterOptions, loadReport } from './load-report.ts';
import type { LeaderTransfer } from './relief.ts';

type BalancingOptions = Pick<LoadReporterOptions, 'loads' | 'busyMs'> &
  Pick<AutoRebalanceOptions, 'surveyStores' | 'propose' | 'deferrals'>;

/** Carries the requests between each store's `LoadReporter` and the `AutoRebalance` of the controller's leader. */
export class Balancing {
  readonly #context: FeatureContext;
  readonly #reporter: LoadReporter;
  readonly rebalance: AutoRebalance;

  constructor(context: FeatureContext, options: BalancingOptions) {
    const { admin, surveys, host } = context;
    this.#context = context;
    this.#reporter = new LoadReporter({
      ...context,
      ...options,
      busyWork: context.options.busyWork,
      onPressure: (isSaturated) => this.#requestRun(isSaturated, 0),
    });
    const survey = surveys.define('loads', loadReport, () => this.#reporter.report());
    this.rebalance = new AutoRebalance({
      ...context,
      ...options,
      cores: context.options.cores ?? 1,
      controller() {
        const replica = host.replica(0);
        return replica?.isServing === true ? (replica.machine as ControllerGroup) : undefined;
      },
      surveyLoads: (done) => survey({}, done),
      transfer: (transfer, done) => this.#requestTransfer(transfer, done),
    });
    admin.serveInternal('requestBalancing', ({ request, hops, reply }) => {
      this.#requestRun(request.isSaturated === true, hops);
      reply(success({}));
    });
    admin.serveInternal('balanceLeader', ({ request: { gid, to }, reply }) => {
      if (typeof gid !== 'number' || typeof to !== 'string')
        throw new DecodeError('a transfer needs a group and a store');
      reply(success({ hasStarted: this.#startTransfer(gid, to) }));
    });
  }

  reconcile(): void {
    this.rebalance.reconcile();
  }

  tick(): void {
    this.#reporter.tick();
    this.rebalance.tick();
  }

  /** A lost request is repeated after the next sample. */
  #requestRun(isSaturated: boolean, hops: number): void {
    const { admin, host, config } = this.#context;
    if (config().groups.length < 2 || !mayBalance(config())) return;
    if (host.replica(0)?.isLeader === true) this.rebalance.request(isSaturated);
    else admin.relay.toLeader(0, { internal: 'requestBalancing', isSaturated }, hops, () => {});
  }

  #requestTransfer({ gid, from, to }: LeaderTransfer, done: (hasStarted: boolean) => void): void {
    const { admin, storeId } = this.#context;
    if (from === storeId) done(this.#startTransfer(gid, to));
    else
      admin.relay.toStore(from, { internal: 'balanceLeader', gid, to }, 0, (reply) =>
        done(reply.ok && objectOf(reply.result).hasStarted === true),
      );
  }

  #startTransfer(gid: number, to: string): boolean {
    const { host } = this.#context;
    const replica = host.replica(gid);
    return isLedGroup(replica) && host.placement.balanceTo(replica, to);
  }
}
