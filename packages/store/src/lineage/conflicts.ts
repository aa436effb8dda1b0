import type { StoreId } from '@flotilla/base';
import type { PeerStatus } from '@flotilla/ports';
import { lineageRemedy, type StatusProblem } from '@flotilla/wire';

/**
 * Why this store is not ready, if more peers refuse its data directory than accept it. Fewer refusals do not count:
 * they may come from clones.
 */
export function lineageReadiness(peers: readonly PeerStatus[]): readonly string[] {
  const refusals = peers.flatMap(({ wanted, lineageConflict }) =>
    wanted && lineageConflict?.outdated === 'self' ? [lineageConflict.evidence] : [],
  );
  if (refusals.length <= peers.filter(({ consensusUp }) => consensusUp).length) return [];
  return [`this store runs on a rolled-back or cloned data directory (${refusals[0]}): ${lineageRemedy}`];
}

/** The refusals of this store and by this store, for status. */
export function lineageConditions(self: StoreId, peers: readonly PeerStatus[]): readonly StatusProblem[] {
  return peers.flatMap(({ storeId, wanted, lineageConflict }): StatusProblem[] => {
    if (!wanted || lineageConflict === undefined) return [];
    const { outdated, address, evidence } = lineageConflict;
    const subject = outdated === 'self' ? self : `${storeId} (${address})`;
    const what = `store ${subject} was refused: its data directory is rolled back or cloned`;
    return [{ severity: 'warning', what, evidence, next: lineageRemedy, command: '' }];
  });
}
