import { formatList, type StoreId } from '@flotilla/base';
import {
  type ClusterConfig,
  type EvidenceFindings,
  evidenceLimits,
  type SignedBatch,
  type StatusProblem,
  type Suspicion,
} from '@flotilla/wire';
import type { AuditLog } from '../auth/audit-log.ts';
import type { ProvenStores } from './proven-stores.ts';

/** A suspicion ends this long after its last observation. The audit log keeps it. */
const SUSPICION_MS = 86_400_000;

export interface FindingsOptions {
  readonly storeId: StoreId;
  readonly audit: Pick<AuditLog, 'record'>;
  readonly config: () => ClusterConfig;
  readonly proven: ProvenStores;
  readonly now: () => number;
  readonly wallMs: () => number;
}

interface Observed {
  readonly suspicion: Suspicion;
  readonly incarnation: string | undefined;
  readonly atMs: number;
}

interface FoundProof {
  readonly author: SignedBatch;
  readonly what: string;
  readonly bytes: Uint8Array;
}

/** This store's suspicions, one per store and kind, and the proofs that the controller has yet to record. */
export class Findings {
  readonly #options: FindingsOptions;
  readonly #suspicions = new Map<string, Observed>();
  readonly #proofs = new Map<StoreId, FoundProof>();

  constructor(options: FindingsOptions) {
    this.#options = options;
  }

  get suspicions(): readonly Suspicion[] {
    return [...this.#suspicions.values()].map(({ suspicion }) => suspicion);
  }

  get proofs(): readonly Uint8Array[] {
    return [...this.#proofs.values()].map(({ bytes }) => bytes);
  }

  hasProof(storeId: StoreId): boolean {
    return this.#proofs.has(storeId) || this.#isRecorded(storeId);
  }

  prove(proof: FoundProof): void {
    const { storeId, incarnation } = proof.author;
    if (this.hasProof(storeId) || incarnation !== this.#incarnationOf(storeId)) return;
    if (this.#proofs.size >= evidenceLimits.proofs) return;
    this.#proofs.set(storeId, proof);
    this.#record('proof', { store: storeId, incarnation, what: proof.what });
  }

  suspect(storeId: StoreId, kind: Suspicion['kind'], what: string): void {
    const { storeId: reporter, now, wallMs } = this.#options;
    const key = `${storeId} ${kind}`;
    const known = this.#suspicions.get(key)?.suspicion;
    if (known === undefined && this.#suspicions.size >= evidenceLimits.suspicions) return;
    if (known === undefined) this.#record('suspicion', { store: storeId, kind, what });
    const suspicion = { storeId, reporter, kind, what, sinceMs: known?.sinceMs ?? Math.floor(wallMs()) };
    this.#suspicions.set(key, { suspicion, incarnation: this.#incarnationOf(storeId), atMs: now() });
  }

  /** Sets the stores that withhold statements now, and drops the findings that have ended. */
  update(withholding: ReadonlyMap<StoreId, string>): void {
    for (const [key, { suspicion, incarnation, atMs }] of this.#suspicions) {
      const { storeId, kind } = suspicion;
      const hasEnded =
        kind === 'withheld' ? !withholding.has(storeId) : this.#options.now() - atMs > SUSPICION_MS;
      if (hasEnded || incarnation !== this.#incarnationOf(storeId)) this.#suspicions.delete(key);
    }
    for (const [storeId, what] of withholding) this.suspect(storeId, 'withheld', what);
    for (const [storeId, { author }] of this.#proofs)
      if (this.#isRecorded(storeId) || author.incarnation !== this.#incarnationOf(storeId))
        this.#proofs.delete(storeId);
  }

  conditions(): readonly StatusProblem[] {
    const { storeId: reporter } = this.#options;
    const command = 'flotilla evidence list';
    const proofs = [...this.#proofs].map(([storeId, { what }]): StatusProblem => {
      const next = 'the controller has not recorded the proof: export it, then stop the store';
      const title = `store ${reporter} has a proof that store ${storeId} misbehaved`;
      return { severity: 'critical', what: title, evidence: what, next, command };
    });
    const suspects = Map.groupBy(this.suspicions, ({ storeId }) => storeId);
    const suspicions = [...suspects].map(
      ([storeId, found]): StatusProblem => ({
        severity: 'warning',
        what: `store ${reporter} suspects store ${storeId} (${formatList(found.map(({ kind }) => kind))})`,
        evidence: found.map(({ what }) => what).join('; '),
        next: 'a suspicion is no proof and removes no store: compare the reports of all stores',
        command,
      }),
    );
    return [...proofs, ...suspicions];
  }

  #isRecorded(storeId: StoreId): boolean {
    return this.#options.proven(this.#options.config()).some((store) => store.storeId === storeId);
  }

  #incarnationOf(storeId: StoreId): string | undefined {
    return this.#options.config().stores.find((store) => store.storeId === storeId)?.incarnation;
  }

  #record(result: string, details: Readonly<Record<string, string>>): void {
    const { storeId, audit } = this.#options;
    audit.record({ identity: `store ${storeId}`, from: '', action: 'evidence', result, details });
  }
}

/** Combines the reports of a survey. Stores take turns, so that none can crowd out the others or speak in their name. */
export function mergeFindings(
  config: ClusterConfig,
  reports: ReadonlyMap<StoreId, EvidenceFindings>,
  unconfirmed: readonly StoreId[],
): EvidenceFindings {
  const interleave = <T>(lists: readonly (readonly T[])[], max: number): T[] =>
    Array.from({ length: max }, (_, at) => lists.flatMap((list) => list.slice(at, at + 1)))
      .flat()
      .slice(0, max);
  const suspicions = [...reports].map(([reporter, report]) =>
    report.suspicions.map((suspicion) => ({ ...suspicion, reporter })),
  );
  const proofs = [...reports.values()].map((report) =>
    report.proofs.filter(({ length }) => length <= evidenceLimits.proofBytes),
  );
  return {
    suspicions: interleave(suspicions, evidenceLimits.suspicions),
    proofs: interleave(proofs, evidenceLimits.proofs),
    unconfirmed,
    unanswered: config.stores.map(({ storeId }) => storeId).filter((storeId) => !reports.has(storeId)),
  };
}
