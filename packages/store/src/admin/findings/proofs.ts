import { provenFaulty } from '@flotilla/wire';
import { holdsReplicas } from '../../repair/repair-plan.ts';
import type { FindingContext } from './context.ts';

/** Stores report their suspicions and unrecorded proofs as conditions. */
export function findInProofs({ config, addProblem }: FindingContext): void {
  for (const { storeId } of provenFaulty(config)) {
    addProblem({
      severity: 'critical',
      what: `store ${storeId} has misbehaved`,
      evidence: 'it signed two statements that contradict each other, and the config holds the proof',
      next: holdsReplicas(config, storeId)
        ? 'export the proof; self-repair replaces its replicas if it is on and another store is free'
        : 'its replicas are replaced: export the proof, stop and forget the store, and run flotilla verify',
      command: 'flotilla evidence list',
    });
  }
}
