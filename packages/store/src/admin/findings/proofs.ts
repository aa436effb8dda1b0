import { provenFaulty, type StoreRecord } from '@flotilla/wire';
import { holdsReplicas } from '../../repair/repair-plan.ts';
import type { FindingContext } from './context.ts';

/** Reports the recorded proofs. Stores report their suspicions and unrecorded proofs as conditions. */
export function findInProofs({ config, addProblem }: FindingContext, proven: readonly StoreRecord[]): void {
  for (const { storeId, publicKey } of provenFaulty(config)) {
    if (proven.some((store) => store.storeId === storeId)) continue;
    addProblem(
      publicKey === undefined
        ? {
            severity: 'warning',
            what: `the config holds a proof against store ${storeId} that cannot be verified`,
            evidence: 'the store has no registered key, so the proof has no effect',
            next: 'the store registers its key when it runs with evidence on; if it has stopped for good, forget it',
            command: 'flotilla policy --evidence on',
          }
        : {
            severity: 'critical',
            what: `the config holds a proof against store ${storeId} that may be false`,
            evidence:
              'it does not verify with a key that the store itself has confirmed, so it has no effect',
            next: 'unless the proof is listed with the fingerprint that you recorded, distrust the store that led the controller when it was added',
            command: 'flotilla evidence list',
          },
    );
  }
  for (const { storeId } of proven) {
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
