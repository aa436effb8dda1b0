import type { StoreId } from '@flotilla/base';
import { type ClusterConfig, type GroupStatus, type StatusProblem, severities } from '@flotilla/wire';
import { findAdvice } from './findings/advice.ts';
import { findInGroups } from './findings/groups.ts';
import { findInLinks } from './findings/links.ts';
import { findInMoves } from './findings/moves.ts';
import { findInStores } from './findings/stores.ts';
import type { StoreReport } from './report.ts';

const TEXT_MAX = 500;

/** Returns the differences between reported and desired state, with remedies, most severe first. */
export function findProblems(
  config: ClusterConfig,
  groups: readonly GroupStatus[],
  reports: ReadonlyMap<StoreId, StoreReport>,
): StatusProblem[] {
  const problems: StatusProblem[] = [];
  const scene = {
    config,
    groups,
    reports,
    say: (problem: StatusProblem) => void problems.push(clipped(problem)),
  };
  findInGroups(scene);
  findInStores(scene);
  findInLinks(scene);
  findInMoves(scene);
  findAdvice(scene);
  return problems.sort(
    (left, right) => severities.indexOf(left.severity) - severities.indexOf(right.severity),
  );
}

/** Evidence can contain error messages of any length. */
function clipped(problem: StatusProblem): StatusProblem {
  const { evidence } = problem;
  return evidence.length <= TEXT_MAX ? problem : { ...problem, evidence: `${evidence.slice(0, TEXT_MAX)} …` };
}
