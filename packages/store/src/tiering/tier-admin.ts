import type { StoreId } from '@flotilla/base';
import type { ControlValue, Random } from '@flotilla/ports';
import type { AdminFailure, AdminReply, ChangeResult, GroupTierStatus, TierStatus } from '@flotilla/wire';
import type { ChangeRequest } from '../admin/change-rules.ts';
import type { Relay } from '../admin/relay.ts';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { StoreReport } from '../admin/status/report.ts';
import type { Survey } from '../admin/survey.ts';
import type { TierContext } from './context.ts';
import type { GroupService } from './group-service.ts';
import { decodeTierReport, encodeTierReport, readTierRequest, type TierReport } from './messages.ts';
import { probe, probeAll } from './probe.ts';
import { RecallCheck } from './recall-check.ts';
import { resultOf, runTask, type Start, type Task } from './task.ts';

type CheckedRequest = Extract<ChangeRequest, { method: 'tierInit' | 'tierRecall' }>;

export interface TierAdminOptions {
  readonly relay: Relay;
  readonly survey: Survey;
  readonly groups: GroupService;
  readonly ownReport: () => TierReport;
  /** Surveys all stores. */
  readonly reports: Start<ReadonlyMap<StoreId, StoreReport>>;
}

/** Serves the admin methods of tiering that need more than the config. */
export class TierAdmin {
  readonly groups: GroupService;
  readonly #context: TierContext;
  readonly #options: TierAdminOptions;
  readonly #recallCheck: RecallCheck;
  readonly #random: Random;

  constructor(context: TierContext, options: TierAdminOptions) {
    this.groups = options.groups;
    this.#context = context;
    this.#options = options;
    this.#recallCheck = new RecallCheck(context, options.groups);
    this.#random = context.ports.random.fork('probes');
  }

  /** Handles a request of another store. Throws `DecodeError` if it is malformed. */
  serve(value: ControlValue, hops: number, reply: Respond): void {
    const request = readTierRequest(value);
    if (request.step === 'probe') probe(this.#context, request, reply);
    else this.groups.serve(request, hops, reply);
  }

  /** Answers the survey of `status`. */
  report(): AdminReply {
    return success({ report: encodeTierReport(this.#options.ownReport()) });
  }

  status(done: (status: TierStatus) => void): void {
    const { survey, ownReport } = this.#options;
    survey.ask({ internal: 'tiering' }, ownReport(), decodeTierReport, (reports) => {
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
  change(
    request: CheckedRequest,
    execute: (request: ChangeRequest, reply: Respond) => void,
    reply: Respond,
  ): void {
    const dryRun = { ...request, params: { ...request.params, plan: true } } as CheckedRequest;
    execute(dryRun, (preview) => {
      if (!preview.ok) reply(preview);
      else if (!(preview.result as ChangeResult).changed) execute(request, reply);
      else
        this.#precheck(request, (problem) =>
          problem === undefined ? execute(request, reply) : reply(problem),
        );
    });
  }

  #precheck(request: CheckedRequest, done: (problem: AdminFailure | undefined) => void): void {
    const context = this.#context;
    if (request.method === 'tierInit') {
      probeAll(context, this.#options.relay, request.params, this.#random, (reply) =>
        done(reply.ok ? undefined : reply),
      );
      return;
    }
    runTask(context, this.#recallProblem(request.params.prefix), (result) =>
      done(result.ok ? result.value : failure('unavailable', result.problem, 'backoff')),
    );
  }

  *#recallProblem(prefix: string): Task<AdminFailure | undefined> {
    const status = yield* resultOf<TierStatus>((done) => this.status(done));
    return yield* this.#recallCheck.problemOf(prefix, status, yield* resultOf(this.#options.reports));
  }
}
