import type { ControlValue } from '@flotilla/ports';
import { bytes, count, enumOf, listOf, record, resultOf, storeId, text } from '../control-fields.ts';
import { evidenceLimits } from '../evidence/statements.ts';
import { limits } from '../limits.ts';

const suspicionKinds = ['conflict', 'disagreement', 'invalid', 'withheld'] as const;

/** What one store has observed of another, and cannot prove. */
export type Suspicion = {
  /** The suspected store. */
  readonly storeId: string;
  /** The store that reports it. */
  readonly reporter: string;
  /**
   * `conflict`: it signed other applied entries after a restart than before. `disagreement`: it signed other entries than
   * the reporter applied. `invalid`: it sent a forged or malformed message. `withheld`: it does not sign when asked.
   */
  readonly kind: (typeof suspicionKinds)[number];
  /** Describes the latest observation. */
  readonly what: string;
  /** When it was first observed, in ms since 1970. */
  readonly sinceMs: number;
};

/** The findings that the config does not hold. */
export type EvidenceFindings = {
  readonly suspicions: readonly Suspicion[];
  /** Proofs that the controller has not recorded yet. */
  readonly proofs: readonly Uint8Array[];
  /** The stores that have not confirmed their registered key to the reporting store. */
  readonly unconfirmed: readonly string[];
  /** The stores whose findings are missing. */
  readonly unanswered: readonly string[];
};

export const readEvidenceFindings: (value: ControlValue) => EvidenceFindings = resultOf<EvidenceFindings>({
  suspicions: listOf(
    evidenceLimits.suspicions,
    record<Suspicion>({
      storeId,
      reporter: storeId,
      kind: enumOf(suspicionKinds),
      what: text,
      sinceMs: count,
    }),
  ),
  proofs: listOf(evidenceLimits.proofs, bytes),
  unconfirmed: listOf(limits.storesMax, storeId),
  unanswered: listOf(limits.storesMax, storeId),
});
