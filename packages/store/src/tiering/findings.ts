import { plural } from '@flotilla/base';
import type { StatusProblem, TierClaim } from '@flotilla/wire';

/** What the collector knows beyond the record in the config. A new leader finds it out again. */
export interface Findings {
  /** The objects that no shard can refer to again, and that have not been deleted. */
  readonly retainedBytes: number;
  /** The objects that records refer to, and that the destination lacks. */
  readonly missingObjects: number;
}

const TAKE_OVER = 'flotilla tier take-over';

/** Explains why a cluster with this claim deletes no objects. */
export function suspensionOf(claim: TierClaim, findings: Findings | undefined): StatusProblem | undefined {
  if (claim.conflictEpoch !== undefined)
    return {
      severity: 'warning',
      what: 'no objects are deleted, because another copy of this cluster has written to the tiering destination',
      evidence: 'the disks were cloned, or restored from an earlier copy',
      next: 'stop the other copy permanently if it still runs, then let the remaining cluster take over; the other copy will lose cold values',
      command: TAKE_OVER,
    };
  if (claim.isAdopted || (findings?.retainedBytes ?? 0) === 0) return undefined;
  return {
    severity: 'warning',
    what: 'no objects are deleted, because the tiering destination has unreferenced objects of unknown origin',
    evidence: 'it was used before this cluster first claimed it, and a copy of the cluster may need them',
    next: 'check that no other copy of this cluster is in use, then take over',
    command: TAKE_OVER,
  };
}

/** Returns the finding that another cluster owns the destination. `remedy` comes from the check of the owner markers. */
export function refusalOf(remedy: string): StatusProblem {
  const what = 'no objects are uploaded or deleted, because another cluster owns the tiering destination';
  return { severity: 'warning', what, evidence: '', next: remedy, command: '' };
}

export function lossOf(findings: Findings | undefined): StatusProblem | undefined {
  if (findings === undefined || findings.missingObjects === 0) return undefined;
  return {
    severity: 'warning',
    what: `the tiering destination lacks ${plural(findings.missingObjects, 'object')} with cold values`,
    evidence: 'found by the last collection; flotilla tier run checks again',
    next: 'list the affected keys, then restore their objects or overwrite them',
    command: 'flotilla verify --cold',
  };
}
