import { DecodeError, equalBytes, hexDecode, hexEncode, must, Reader, Writer } from '@flotilla/base';
import type { Signing } from '@flotilla/ports';
import type { ClusterConfig, StoreRecord } from '../config/config.ts';
import {
  type ChainStatement,
  evidenceLimits,
  openBatch,
  type SignedBatch,
  type Statement,
  type VoteStatement,
} from './statements.ts';

/** A proof is two batches, each after its length u16, that one process signed and that contain conflicting statements. */

export type BindingStatement = VoteStatement | ChainStatement;

export interface OpenedProof {
  /** Either batch; they have the same author. */
  readonly author: SignedBatch;
  /** Describes the conflict. */
  readonly what: string;
}

export function isBinding(statement: Statement): statement is BindingStatement {
  return statement.kind !== 'skipped';
}

/** Statements with the same topic answer the same question, each for its own replica. */
export function topicOf(statement: BindingStatement): string {
  const { gid, incarnation } = statement.group;
  const about = statement.kind === 'vote' ? statement.term : `${statement.first}-${statement.last}`;
  return `${gid} ${incarnation} ${about}`;
}

/** Whether one replica answers a question in two ways. */
export function isConflict(left: BindingStatement, right: BindingStatement): boolean {
  if (left.raftId !== right.raftId || topicOf(left) !== topicOf(right)) return false;
  if (left.kind === 'vote') return right.kind === 'vote' && left.candidate !== right.candidate;
  return right.kind === 'chain' && !equalBytes(left.chain, right.chain);
}

export function conflictText(statement: BindingStatement): string {
  const signed =
    statement.kind === 'vote'
      ? `votes for two candidates in term ${statement.term}`
      : `two versions of entries ${statement.first} to ${statement.last} of term ${statement.term}`;
  return `replica ${statement.raftId} of group ${statement.group.gid} signed ${signed}`;
}

export function isSameRun(left: SignedBatch, right: SignedBatch): boolean {
  return (
    left.publicKey === right.publicKey &&
    left.clusterId === right.clusterId &&
    left.storeId === right.storeId &&
    left.incarnation === right.incarnation &&
    equalBytes(left.run, right.run)
  );
}

export function encodeProof(left: Uint8Array, right: Uint8Array): Uint8Array {
  const out = new Writer(evidenceLimits.proofBytes);
  out.bytes16(left);
  out.bytes16(right);
  return out.finish();
}

/** Throws `DecodeError` unless the bytes are a valid proof. */
export function openProof(bytes: Uint8Array, signing: Pick<Signing, 'verify'>): OpenedProof {
  const from = new Reader(bytes);
  const left = openBatch(from.bytes16(evidenceLimits.batchBytes), signing);
  const right = openBatch(from.bytes16(evidenceLimits.batchBytes), signing);
  from.expectEnd();
  if (!isSameRun(left, right)) throw new DecodeError('the statements were not signed by one process');
  const others = right.statements.filter(isBinding);
  const statement = left.statements
    .filter(isBinding)
    .find((each) => others.some((other) => isConflict(each, other)));
  if (statement === undefined) throw new DecodeError('the statements do not conflict');
  return { author: left, what: conflictText(statement) };
}

/** The SHA-256 of a public key. Both are hexadecimal. */
export function fingerprintOf(publicKey: string, signing: Pick<Signing, 'sha256'>): string {
  return hexEncode(signing.sha256(must(hexDecode(publicKey), 'a public key is hexadecimal')));
}

/** The stores whose current incarnation has a recorded proof against it. The proofs are not verified here. */
export function provenFaulty({ stores, extensions }: ClusterConfig): readonly StoreRecord[] {
  return (extensions?.proofs ?? []).flatMap((proof) =>
    stores.filter(
      ({ storeId, incarnation }) => storeId === proof.storeId && incarnation === proof.incarnation,
    ),
  );
}
