import {
  VERIFY_DETAIL_LENGTH_MAX,
  VERIFY_PROBLEMS_MAX,
  type VerifyParams,
  type VerifyProblem,
  type VerifyStatus,
} from '@flotilla/wire';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { Checker } from './checker.ts';
import { type IntegrityContext, localGids, type Problem, schedule } from './context.ts';
import type { IntegrityStats } from './stats.ts';

const VERIFICATIONS_MAX = 64;
/** The reply about an incomplete run is delayed by this much, which paces the caller's polling. */
const REPLY_DELAY_MS = 200;

interface Verification {
  readonly total: number;
  readonly scrubbedBytesAtStart: number;
  readonly findings: VerifyProblem[];
  readonly unchecked: VerifyProblem[];
  done: number;
}

/** Serves the `verify` requests for this store. */
export class Verifications {
  readonly #context: IntegrityContext;
  readonly #checker: Checker;
  readonly #stats: IntegrityStats;
  /** By id, oldest first. */
  readonly #verifications = new Map<string, Verification>();

  constructor(context: IntegrityContext, checker: Checker, stats: IntegrityStats) {
    this.#context = context;
    this.#checker = checker;
    this.#stats = stats;
  }

  request(params: VerifyParams, reply: Respond): void {
    const run = this.#verifications.get(params.run) ?? this.#start(params);
    if (run === undefined) {
      reply(
        failure(
          'overloaded',
          `${VERIFICATIONS_MAX} verify runs are in progress: wait for them to finish`,
          'backoff',
        ),
      );
      return;
    }
    schedule(this.#context, run.done === run.total ? 0 : REPLY_DELAY_MS, () =>
      reply(success(this.#status(run))),
    );
  }

  #start(params: VerifyParams): Verification | undefined {
    if (this.#verifications.size === VERIFICATIONS_MAX) {
      const finished = [...this.#verifications].find(([, { done, total }]) => done === total);
      if (finished === undefined) return undefined;
      this.#verifications.delete(finished[0]);
    }
    const context = this.#context;
    const gids = localGids(context).filter((gid) => params.gid === undefined || gid === params.gid);
    const run: Verification = {
      total: gids.length,
      scrubbedBytesAtStart: this.#stats.scrubbedBytes,
      findings: [],
      unchecked: [],
      done: 0,
    };
    this.#verifications.set(params.run, run);
    // The scrub reads only durable state, so the memtables are flushed first.
    context.ports.stateStore.commit((cause) => {
      if (context.isStopped()) return;
      if (cause !== undefined) context.commitFailed(cause);
      else for (const gid of gids) this.#checker.checkNow(gid, (problem) => addResult(run, gid, problem));
    }, 'soon');
    return run;
  }

  #status({ total, done, findings, unchecked, scrubbedBytesAtStart }: Verification): VerifyStatus {
    return {
      total,
      done,
      verified: done - findings.length - unchecked.length,
      bytes: this.#stats.scrubbedBytes - scrubbedBytesAtStart,
      problems: [...findings, ...unchecked].slice(0, VERIFY_PROBLEMS_MAX),
    };
  }
}

function addResult(run: Verification, gid: number, problem: Problem | undefined): void {
  run.done++;
  if (problem === undefined) return;
  const list = problem.kind === 'unchecked' ? run.unchecked : run.findings;
  list.push({ gid, kind: problem.kind, detail: problem.detail.slice(0, VERIFY_DETAIL_LENGTH_MAX) });
}
