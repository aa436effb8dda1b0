import { DecodeError, equalBytes } from '@flotilla/base';
import type { Signing } from '@flotilla/ports';
import type { ClusterConfig, StoreRecord } from '../config/config.ts';
import { bytes16, message, struct } from '../layout.ts';
import { evidenceLimits, openBatch, type SignedBatch, type Statement } from './statements.ts';

const batch = bytes16(evidenceLimits.batchBytes);
/** A proof is two batches that one key signed and that contain conflicting statements. */
const proof = message(struct({ left: batch, right: batch }));

export interface OpenedProof {
  /** Either batch; they have the same author. */
  readonly author: SignedBatch;
  /** Describes the conflict. */
  readonly what: string;
}

/** Statements with the same topic answer the same question, each for its own replica. */
export function topicOf(statement: Statement): string {
  const { kind, group, term } = statement;
  const subject = `${kind} ${group.gid} ${group.incarnation}`;
  if (statement.kind === 'vote') return `${subject} ${term}`;
  // A committed entry is the same in every term, but a log may be truncated between terms.
  return `${subject} ${kind === 'log' ? term : ''} ${statement.epoch} ${statement.index}`;
}

/** Whether one replica answers a question in two ways. */
export function isConflict(left: Statement, right: Statement): boolean {
  if (left.raftId !== right.raftId || topicOf(left) !== topicOf(right)) return false;
  if (left.kind === 'vote') return right.kind === 'vote' && left.candidate !== right.candidate;
  return right.kind !== 'vote' && !equalBytes(left.chain, right.chain);
}

export function conflictText(statement: Statement): string {
  const signer = `replica ${statement.raftId} of group ${statement.group.gid} signed`;
  if (statement.kind === 'vote') return `${signer} votes for two candidates in term ${statement.term}`;
  const entries =
    statement.kind === 'log'
      ? `its log as the leader of term ${statement.term}`
      : 'the entries that it applied';
  return `${signer} two versions of ${entries}, up to index ${statement.index}`;
}

/**
 * Whether a conflict about this statement, in these batches, is a proof. Applied chains must come from one process: a replica may
 * lose applied entries in a crash, and a tampered leader could then send it others.
 */
export function isProof({ kind }: Statement, left: SignedBatch, right: SignedBatch): boolean {
  return (
    left.publicKey === right.publicKey &&
    left.clusterId === right.clusterId &&
    left.storeId === right.storeId &&
    left.incarnation === right.incarnation &&
    (kind !== 'applied' || equalBytes(left.run, right.run))
  );
}

export function encodeProof(left: Uint8Array, right: Uint8Array): Uint8Array {
  return proof.encode({ left, right });
}

/** Throws `DecodeError` unless the bytes are a valid proof. */
export function openProof(bytes: Uint8Array, signing: Pick<Signing, 'verify'>): OpenedProof {
  const batches = proof.decode(bytes);
  const left = openBatch(batches.left, signing);
  const right = openBatch(batches.right, signing);
  const conflicts = left.statements.filter((each) =>
    right.statements.some((other) => isConflict(each, other)),
  );
  if (conflicts.length === 0) throw new DecodeError('the statements do not conflict');
  const statement = conflicts.find((each) => isProof(each, left, right));
  if (statement === undefined) throw new DecodeError('the statements have different authors');
  return { author: left, what: conflictText(statement) };
}

/** The SHA-256 of a public key. Both are hexadecimal. */
export function fingerprintOf(publicKey: string, signing: Pick<Signing, 'sha256'>): string {
  return signing.sha256(Uint8Array.fromHex(publicKey)).toHex();
}

/** The stores whose current incarnation has a recorded proof against it. The proofs are not verified here. */
export function provenFaulty({ stores, extensions }: ClusterConfig): readonly StoreRecord[] {
  return (extensions?.proofs ?? []).flatMap((proof) =>
    stores.filter(
      ({ storeId, incarnation }) => storeId === proof.storeId && incarnation === proof.incarnation,
    ),
  );
}
