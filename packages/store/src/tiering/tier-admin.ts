import { resultOf, type Start, type StoreId, type Task } from '@flotilla/base';
import type { ControlValue, Random } from '@flotilla/ports';
import {
  type AdminFailure,
  type AdminReply,
  type ChangeResult,
  type ClusterConfig,
  encodeTierStatus,
  type GroupTierStatus,
  type TierStatus,
} from '@flotilla/wire';
import type { ChangeRequest } from '../admin/change-rules.ts';
import type { Changes } from '../admin/changes.ts';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { StoreReport } from '../admin/status/report.ts';
import type { Survey } from '../admin/survey.ts';
import type { FeatureContext } from '../node/context.ts';
import type { TierContext } from './context.ts';
import { readTierRequest, type TierReport, tierReport } from './messages.ts';
import { probe, probeAll } from './probe.ts';
import { RecallCheck } from './recall-check.ts';
import { runTierTask } from './task.ts';
import { UsageCheck, type UsageCheckOptions } from './usage-check.ts';

type CheckedRequest = Extract<ChangeRequest, { method: 'tierInit' | 'tierRecall' }>;

export interface TierAdminOptions extends UsageCheckOptions, Pick<FeatureContext, 'admin' | 'surveys'> {
  readonly changes: Changes;
  readonly ownReport: () => TierReport;
  /** Surveys all stores. */
  readonly reports: Start<ReadonlyMap<StoreId, StoreReport>>;
}

/** Serves the admin methods of tiering that need more than the config. */
export class TierAdmin {
  readonly #context: TierContext;
  readonly #options: TierAdminOptions;
  readonly #recallCheck: RecallCheck;
  readonly #usageCheck: UsageCheck;
  readonly #random: Random;
  readonly #survey: Survey<TierReport>;

  constructor(context: TierContext, options: TierAdminOptions) {
    const { admin, surveys, changes, groups, ownReport } = options;
    this.#context = context;
    this.#options = options;
    this.#recallCheck = new RecallCheck(context, groups);
    this.#usageCheck = new UsageCheck(context, options);
    this.#random = context.ports.random.fork('probes');
    this.#survey = surveys.define('tiering', tierReport, ownReport);
    admin.serveInternal('tier', ({ request, hops, reply }) => this.#fromStore(request, hops, reply));
    admin.serve('tierStatus', ({ reply }) =>
      this.status((status) => reply(success(encodeTierStatus(status)))),
    );
    admin.serveAtOwner('verifyCold', ({ params, reply }, replica) => groups.verify(replica, params, reply));
    for (const method of ['tierInit', 'tierRecall'] as const) {
      admin.serveAtLeader(
        method,
        () => 0,
        ({ request, author, hops, reply }) =>
          this.#change(request, (change, done) => changes.request(change, author, hops, done), reply),
      );
    }
  }

  /** Handles a request of another store. Throws `DecodeError` if it is malformed. */
  #fromStore(value: ControlValue, hops: number, reply: Respond): void {
    const request = readTierRequest(value);
    if (request.step === 'probe') probe(this.#context, request, reply);
    else if (request.step === 'fence') reply(this.#usageCheck.fence(request));
    else this.#options.groups.serve(request, hops, reply);
  }

  status(done: (status: TierStatus) => void): void {
    this.#survey({}, (reports) => {
      const leaders = new Map<number, TierReport['groups'][number]>();
      for (const group of [...reports.values()].flatMap(({ groups }) => groups)) {
        const { gid } = group.status;
        if (group.term >= (leaders.get(gid)?.term ?? 0)) leaders.set(gid, group);
      }
      const gids = this.#context.config().groups.map(({ gid }) => gid);
      const tiering = this.#context.tiering();
      done({
        destination: tiering?.destination,
        rules: tiering?.rules ?? [],
        run: tiering?.run ?? 0,
        groups: gids.flatMap((gid): GroupTierStatus | [] => leaders.get(gid)?.status ?? []),
        unreachable: gids.filter((gid) => !leaders.has(gid)),
        collection: tiering?.collection,
        collectionProblem: [...reports.values()].find((each) => each.collectionProblem)?.collectionProblem,
        ...[...reports.values()].find((each) => each.findings)?.findings,
      });
    });
  }

  /**
   * Executes a change after its precheck, which takes too long for a `ChangeRule`. A dry run comes first, so that a request
   * which the controller would refuse touches no destination.
   */
  #change(
    received: CheckedRequest,
    execute: (request: ChangeRequest, reply: Respond) => void,
    reply: Respond,
  ): void {
    const config = this.#context.config();
    const request = changesDestination(received, config)
      ? withFields(received, { checkedAt: config.number })
      : received;
    const dryRun = withFields(request, { plan: true });
    execute(dryRun, (preview) => {
      if (!preview.ok) reply(preview);
      else if (!(preview.result as ChangeResult).changed) execute(request, reply);
      else
        runTierTask(this.#context, this.#precheck(request, config), (result) => {
          const problem = result.ok ? result.value : failure('unavailable', result.problem, 'backoff');
          if (problem === undefined) execute(request, reply);
          else reply(problem);
        });
    });
  }

  *#precheck(request: CheckedRequest, config: ClusterConfig): Task<AdminFailure | undefined> {
    if (request.method === 'tierRecall') return yield* this.#recallProblem(request.params.prefix);
    const problem = changesDestination(request, config)
      ? yield* this.#usageCheck.problemOf(config)
      : undefined;
    if (problem !== undefined) return problem;
    const reply = yield* resultOf<AdminReply>((done) =>
      probeAll(this.#context, this.#options.relay, request.params, this.#random, done),
    );
    return reply.ok ? undefined : reply;
  }

  *#recallProblem(prefix: string): Task<AdminFailure | undefined> {
    const status = yield* resultOf<TierStatus>((done) => this.status(done));
    return yield* this.#recallCheck.problemOf(prefix, status, yield* resultOf(this.#options.reports));
  }
}

function changesDestination({ method, params }: CheckedRequest, config: ClusterConfig): boolean {
  const current = config.extensions?.tiering?.destination;
  return method === 'tierInit' && current !== undefined && current !== params.destination;
}

/**
 * Returns the request with further parameters. `checkedAt` reaches only the local controller replica: the decoder of
 * requests drops it.
 */
function withFields(
  request: CheckedRequest,
  fields: { readonly plan?: true; readonly checkedAt?: number },
): CheckedRequest {
  return { ...request, params: { ...request.params, ...fields } } as CheckedRequest;
}
