import type { Reader, Writer } from '@flotilla/base';

/** Orders the claims of one history. */
export type ClaimPosition = {
  /** Raised by a takeover and by a change of destination. The markers of earlier epochs no longer count. */
  readonly epoch: number;
  /** The renewals in this epoch. */
  readonly sequence: number;
};

/**
 * Identifies a cluster's history to its destination, since format 4. A copy of the disks has the same claim until either
 * cluster renews it. A claim is committed before its marker is written, so no marker is ahead of the history that wrote it.
 */
export type TierClaim = ClaimPosition & {
  /** Drawn at random for each renewal. */
  readonly token: number;
  /** Whether the objects from before the first marker are known to belong to this history. */
  readonly isAdopted: boolean;
  /** Present once a marker of another history has been found: the highest epoch of any. */
  readonly conflictEpoch?: number;
};

/** Applies while the config has no claim. */
export const initialClaim: TierClaim = { epoch: 0, sequence: 0, token: 0, isAdopted: false };

export function permitsDeletion({ isAdopted, conflictEpoch }: TierClaim): boolean {
  return isAdopted && conflictEpoch === undefined;
}

export function writeClaim(out: Writer, claim: TierClaim): void {
  for (const number of [claim.epoch, claim.sequence, claim.token]) out.u53(number);
  out.bool(claim.isAdopted);
  out.bool(claim.conflictEpoch !== undefined);
  if (claim.conflictEpoch !== undefined) out.u53(claim.conflictEpoch);
}

export function readClaim(from: Reader): TierClaim {
  return {
    epoch: from.u53(),
    sequence: from.u53(),
    token: from.u53(),
    isAdopted: from.bool(),
    ...(from.bool() ? { conflictEpoch: from.u53() } : {}),
  };
}

/** Names that consist of such numbers sort in numeric order. */
export function sortableNumber(number: number): string {
  return String(number).padStart(12, '0');
}

function claimMarker({ epoch, sequence, token }: TierClaim): string {
  return `${sortableNumber(epoch)}-${sortableNumber(sequence)}-${token}`;
}

/** Sorts after all claims of its epoch, so it stops every history in that epoch. */
function conflictMarker(epoch: number): string {
  return `${sortableNumber(epoch)}-conflict`;
}

/** The marker that a cluster with this claim writes. */
export function markerOf(claim: TierClaim): string {
  return claim.conflictEpoch === undefined ? claimMarker(claim) : conflictMarker(claim.conflictEpoch);
}

export function isClaimMarker(name: string): boolean {
  return /^\d{12}-(\d{12}-\d+|conflict)$/.test(name);
}

/**
 * Returns the highest epoch among the markers that the claim's history had not written by the time of that claim. Earlier markers
 * are ignored: a delayed write may restore one at any time, and a history that is behind finds the conflict itself.
 */
export function foreignEpoch(claim: TierClaim, markers: readonly string[]): number | undefined {
  const position = `${sortableNumber(claim.epoch)}-${sortableNumber(claim.sequence)}`;
  const foreign = markers.filter((name) => name > position && name !== claimMarker(claim));
  const last = foreign.sort().at(-1);
  return last === undefined ? undefined : Number.parseInt(last, 10);
}
