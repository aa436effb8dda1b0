import { DecodeError, hexDecode } from '@flotilla/base';
import { nodeSigning } from '@flotilla/transport';
import {
  type ClusterConfig,
  type EvidenceFindings,
  evidenceLimits,
  fingerprintOf,
  openProof,
  type Suspicion,
} from '@flotilla/wire';

/** Two conflicting statements that one store has signed. Every field is derived from the signed bytes. */
export interface Proof {
  readonly id: string;
  readonly clusterId: string;
  readonly storeId: string;
  readonly incarnation: string;
  /** The SHA-256 of the public key, in hexadecimal. Compare it with one that you trust. */
  readonly fingerprint: string;
  /** Describes the conflict. */
  readonly what: string;
  /** The text of the proof, for `verifyProof`. */
  readonly file: string;
}

/** The result of `admin.evidence`. */
export interface EvidenceReport {
  readonly isOn: boolean;
  /** The stores that have a registered key. A proof has an effect only if the store itself has confirmed the key. */
  readonly keys: readonly {
    readonly storeId: string;
    readonly fingerprint: string;
    readonly isConfirmed: boolean;
  }[];
  readonly proofs: readonly Proof[];
  readonly suspicions: readonly Suspicion[];
  /** The stores whose suspicions are missing. */
  readonly unanswered: readonly string[];
}

const HEADER = 'flotilla-proof-1 ';
/** Editors may add a byte order mark and blank lines. */
const FILE = new RegExp(`^\\s*${HEADER}([0-9a-f]{2,${2 * evidenceLimits.proofBytes}})(?:\\s*\\n)?$`);
const ID_LENGTH = 12;

/** Checks an exported proof without a cluster. Returns the proof, or the reason why the text is not one. */
export function verifyProof(
  file: string,
): { readonly isValid: true; readonly proof: Proof } | { readonly isValid: false; readonly reason: string } {
  const hex = FILE.exec(file)?.[1];
  const bytes = hex === undefined ? undefined : hexDecode(hex);
  if (bytes === undefined)
    return {
      isValid: false,
      reason: `it must be one line, of "${HEADER}" and pairs of lowercase hexadecimal digits`,
    };
  try {
    const { author, what } = openProof(bytes, nodeSigning);
    const { clusterId, storeId, incarnation, publicKey } = author;
    const id = nodeSigning.sha256(bytes).toHex().slice(0, ID_LENGTH);
    const fingerprint = fingerprintOf(publicKey, nodeSigning);
    const proof = { id, clusterId, storeId, incarnation, fingerprint, what, file: `${HEADER}${hex}\n` };
    return { isValid: true, proof };
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause;
    return { isValid: false, reason: cause.message };
  }
}

/** Omits proofs that do not verify or contradict a registered key. One that is not recorded needs a registered key. */
export function evidenceReport(config: ClusterConfig, findings: EvidenceFindings): EvidenceReport {
  const keys = config.stores.flatMap(({ storeId, publicKey }) =>
    publicKey === undefined
      ? []
      : {
          storeId,
          fingerprint: fingerprintOf(publicKey, nodeSigning),
          isConfirmed: !findings.unconfirmed.includes(storeId),
        },
  );
  const verified = (hex: string): Proof[] => {
    const result = verifyProof(HEADER + hex);
    return result.isValid ? [result.proof] : [];
  };
  const recorded = (config.extensions?.proofs ?? [])
    .flatMap(({ proof }) => verified(proof))
    .filter((proof) => {
      const store = config.stores.find(({ storeId }) => storeId === proof.storeId);
      const key = keys.find(({ storeId }) => storeId === proof.storeId);
      return (
        key === undefined || store?.incarnation !== proof.incarnation || key.fingerprint === proof.fingerprint
      );
    });
  const unrecorded = findings.proofs
    .flatMap((bytes) => verified(bytes.toHex()))
    .filter((proof) =>
      keys.some((key) => key.storeId === proof.storeId && key.fingerprint === proof.fingerprint),
    );
  const proofs = [...recorded, ...unrecorded].filter(
    (proof, at, all) => at === all.findIndex(({ fingerprint }) => fingerprint === proof.fingerprint),
  );
  const { suspicions, unanswered } = findings;
  return { isOn: config.policy.evidence === true, keys, proofs, suspicions, unanswered };
}
