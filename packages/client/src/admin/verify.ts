import type { GroupStatus, VerifyProblem, VerifyStatus } from '@flotilla/wire';
import { DeadlineError, RefusedError, UnavailableError } from '../errors.ts';
import type { CallOptions } from '../promise-operations.ts';

/** The options of `verify`. */
export interface VerifyOptions extends CallOptions {
  /** Check only this group; 0 is the controller group. */
  readonly gid?: number | undefined;
  readonly onProgress?: (progress: VerifyProgress) => void;
}

/** The progress of `verify`. */
export interface VerifyProgress {
  /** Replicas to check. */
  readonly total: number;
  readonly done: number;
  /** Read from disk so far. */
  readonly bytes: number;
}

/** A replica or store that failed the check, or could not be checked. */
export interface VerifyReportProblem extends Omit<VerifyProblem, 'gid'> {
  readonly store: string;
  /** Absent if the problem concerns the whole store. */
  readonly gid?: number;
}

/** The result of `verify`. */
export interface VerifyReport {
  /** `failed`: there is a finding. `incomplete`: there is none, but some replicas could not be checked. */
  readonly result: 'verified' | 'failed' | 'incomplete';
  /** Replicas to check. */
  readonly total: number;
  /** Replicas that are intact on disk and agree with a majority of their group. */
  readonly verified: number;
  readonly bytes: number;
  /** At most 100 replicas per store are listed, findings first. */
  readonly problems: readonly VerifyReportProblem[];
}

/** Polls all stores that hold a replica of these groups until each has finished or failed. */
export async function verifyGroups(
  groups: readonly Pick<GroupStatus, 'replicas' | 'learners'>[],
  poll: (store: string) => Promise<VerifyStatus>,
  onProgress: VerifyOptions['onProgress'],
): Promise<VerifyReport> {
  const statuses = new Map<string, VerifyStatus>();
  for (const { storeId } of groups.flatMap(({ replicas, learners = [] }) => [...replicas, ...learners])) {
    const total = (statuses.get(storeId)?.total ?? 0) + 1;
    statuses.set(storeId, { total, done: 0, verified: 0, bytes: 0, problems: [] });
  }
  const sum = (field: Exclude<keyof VerifyStatus, 'problems'>): number =>
    [...statuses.values()].reduce((total, status) => total + status[field], 0);

  const follow = async (store: string, expected: VerifyStatus): Promise<VerifyReportProblem[]> => {
    let status = expected;
    let failure: string | undefined;
    try {
      while (status.done < status.total) {
        status = await poll(store);
        statuses.set(store, { ...status, total: Math.max(status.total, expected.total) });
        onProgress?.({ total: sum('total'), done: sum('done'), bytes: sum('bytes') });
      }
      if (status.total < expected.total)
        failure = `the store has ${status.total} of ${expected.total} expected replicas`;
    } catch (cause) {
      failure = describeFailure(cause);
    }
    const problems = status.problems.map((problem) => ({ store, ...problem }));
    return failure === undefined ? problems : [...problems, { store, kind: 'unchecked', detail: failure }];
  };

  const problems = (await Promise.all([...statuses].map(([store, status]) => follow(store, status)))).flat();
  return {
    result: resultOf(problems),
    total: sum('total'),
    verified: sum('verified'),
    bytes: sum('bytes'),
    problems,
  };
}

function resultOf(problems: readonly VerifyReportProblem[]): VerifyReport['result'] {
  if (problems.length === 0) return 'verified';
  return problems.every(({ kind }) => kind === 'unchecked') ? 'incomplete' : 'failed';
}

/** Rethrows errors that concern the whole call, such as an abort. */
function describeFailure(cause: unknown): string {
  if (cause instanceof RefusedError || cause instanceof DeadlineError || cause instanceof UnavailableError)
    return cause.message;
  throw cause;
}
