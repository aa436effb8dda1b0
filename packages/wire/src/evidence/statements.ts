import {
  concatBytes,
  DecodeError,
  type GroupName,
  hexEncode,
  isStoreId,
  type RaftId,
  Reader,
  type StoreId,
  utf8Encode,
  Writer,
} from '@flotilla/base';
import type { Signer, Signing } from '@flotilla/ports';

/**
 * The signed statements of decision 106, and the requests for them.
 *
 *   batch:      cluster text · store text · incarnation text · public key · run · count u32 · statement* · signature
 *   statement:  kind u8 · gid u32 · group incarnation u53 · Raft ID u53 · term u53 · (candidate u53 | epoch u53 · index u53 · chain)
 *   requests:   count u32 · (kind u8 · gid u32 · group incarnation u53 · first u53 · last u53)*
 */

export const evidenceLimits = {
  statementsPerBatch: 16,
  requestsPerFrame: 64,
  batchBytes: 2_048,
  /** Two batches and their lengths. */
  proofBytes: 4_100,
  /** In a config, and in a report. */
  proofs: 32,
  suspicions: 128,
} as const;

export const KEY_BYTES = 32;
export const RUN_BYTES = 16;
export const DIGEST_BYTES = 32;
const SIGNATURE_BYTES = 64;
/** Precedes the signed bytes, so that a signature is valid for no other purpose or format. */
const DOMAIN = utf8Encode('flotilla evidence 1\0');
const kinds = ['vote', 'log', 'applied'] as const;

interface Subject {
  readonly group: GroupName;
  readonly raftId: RaftId;
  readonly term: number;
}

export type VoteStatement = Subject & { readonly kind: 'vote'; readonly candidate: RaftId };

/**
 * `log`: as the leader of this term, the replica has a log with this chain. `applied`: it has applied entries with this chain, and
 * the last one is of this term.
 */
export interface ChainStatement extends Subject {
  readonly kind: 'log' | 'applied';
  readonly epoch: number;
  readonly index: number;
  /** The hash of all entries from the start of the epoch to the index. */
  readonly chain: Uint8Array;
}

export type Statement = VoteStatement | ChainStatement;

export interface BatchAuthor {
  readonly clusterId: string;
  readonly storeId: StoreId;
  readonly incarnation: string;
  /** Drawn whenever a process begins to sign. */
  readonly run: Uint8Array;
}

export interface SignedBatch extends BatchAuthor {
  /** Hexadecimal, as in the config. */
  readonly publicKey: string;
  readonly statements: readonly Statement[];
  /** The encoding, with the signature. */
  readonly bytes: Uint8Array;
}

export function signBatch(signer: Signer, author: BatchAuthor, statements: readonly Statement[]): Uint8Array {
  const out = new Writer(512);
  for (const text of [author.clusterId, author.storeId, author.incarnation]) out.text(text);
  out.raw(signer.publicKey);
  out.raw(author.run);
  out.u32(statements.length);
  for (const statement of statements) {
    out.u8(kinds.indexOf(statement.kind));
    writeGroupName(out, statement.group);
    out.u53(statement.raftId);
    out.u53(statement.term);
    if (statement.kind === 'vote') out.u53(statement.candidate);
    else {
      out.u53(statement.epoch);
      out.u53(statement.index);
      out.raw(statement.chain);
    }
  }
  out.raw(signer.sign(concatBytes(DOMAIN, out.finish())));
  return out.finish();
}

/** Throws `DecodeError` unless the batch is well formed and signed by the key that it names. It keeps views of `bytes`. */
export function openBatch(bytes: Uint8Array, signing: Pick<Signing, 'verify'>): SignedBatch {
  if (bytes.length > evidenceLimits.batchBytes) throw new DecodeError('a batch of statements is too long');
  const from = new Reader(bytes);
  const [clusterId, storeId, incarnation] = [from.text(256), from.text(64), from.text(64)];
  // These are printed on terminals.
  if (!isStoreId(storeId) || !/^[ -~]+$/.test(clusterId + incarnation))
    throw new DecodeError('a batch of statements has an invalid author');
  const key = from.raw(KEY_BYTES);
  const run = from.raw(RUN_BYTES);
  const count = from.count(evidenceLimits.statementsPerBatch, 1);
  const statements = Array.from({ length: count }, () => readStatement(from));
  const signature = from.raw(SIGNATURE_BYTES);
  from.expectEnd();
  if (!signing.verify(key, concatBytes(DOMAIN, bytes.subarray(0, -SIGNATURE_BYTES)), signature))
    throw new DecodeError('a signature is invalid');
  return { clusterId, storeId, incarnation, publicKey: hexEncode(key), run, statements, bytes };
}

function readKind(from: Reader): Statement['kind'] {
  const kind = kinds[from.u8()];
  if (kind === undefined) throw new DecodeError('a statement has an unknown kind');
  return kind;
}

function readStatement(from: Reader): Statement {
  const kind = readKind(from);
  const subject = { group: readGroupName(from), raftId: from.u53(), term: from.u53() };
  if (kind === 'vote') return { kind, ...subject, candidate: from.u53() };
  return { kind, ...subject, epoch: from.u53(), index: from.u53(), chain: from.raw(DIGEST_BYTES) };
}

/** Asks the group's replica for its last votes, or for a chain at an index from `first` to `last`. */
export interface StatementRequest {
  readonly kind: Statement['kind'];
  readonly group: GroupName;
  readonly first: number;
  readonly last: number;
}

export function encodeStatementRequests(requests: readonly StatementRequest[]): Uint8Array {
  const out = new Writer(256);
  out.u32(requests.length);
  for (const { kind, group, first, last } of requests) {
    out.u8(kinds.indexOf(kind));
    writeGroupName(out, group);
    out.u53(first);
    out.u53(last);
  }
  return out.take();
}

export function decodeStatementRequests(bytes: Uint8Array): StatementRequest[] {
  const from = new Reader(bytes);
  const requests = Array.from({ length: from.count(evidenceLimits.requestsPerFrame, 1) }, () => ({
    kind: readKind(from),
    group: readGroupName(from),
    first: from.u53(),
    last: from.u53(),
  }));
  from.expectEnd();
  return requests;
}

function writeGroupName(out: Writer, { gid, incarnation }: GroupName): void {
  out.u32(gid);
  out.u53(incarnation);
}

function readGroupName(from: Reader): GroupName {
  return { gid: from.u32(), incarnation: from.u53() };
}
