import type { StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import {
  count,
  enumOf,
  type Fields,
  fields,
  groupId,
  list,
  listOf,
  readFields,
  record,
  resultOf,
  textUpTo,
} from '../control-fields.ts';

/** The first request with a new `run` starts the checks on `store`. Repeating it returns their progress. */
export type VerifyParams = {
  readonly store: StoreId;
  readonly run: string;
  /** Undefined for all groups. */
  readonly gid: number | undefined;
};

const problemKinds = [
  /** The data on disk fails a checksum or does not match the replica's own digests. */
  'corrupt',
  /** A majority of the group agrees on a different digest. */
  'divergent',
  /** Digests differ, and no majority agrees. */
  'conflict',
  'quarantined',
  /** The check could not be completed. This is not a finding. */
  'unchecked',
] as const;

export type VerifyProblem = {
  readonly gid: number;
  readonly kind: (typeof problemKinds)[number];
  readonly detail: string;
};

/** The progress of one run on one store. It is complete when `done` equals `total`. */
export type VerifyStatus = {
  /** Replicas to check. */
  readonly total: number;
  readonly done: number;
  /** Replicas that are intact on disk and agree with a majority of their group. */
  readonly verified: number;
  /** Read from disk by the store's scrub since the run began. */
  readonly bytes: number;
  /** Findings first; at most {@link VERIFY_PROBLEMS_MAX}. */
  readonly problems: readonly VerifyProblem[];
};

export const VERIFY_PROBLEMS_MAX = 100;
export const VERIFY_DETAIL_LENGTH_MAX = 500;
export const DIGEST_SAMPLES_MAX = 64;

/** Asks another store for the digests of one of its replicas. */
export type DigestRequest = {
  readonly gid: number;
  readonly incarnation: number;
  readonly raftId: number;
};

/** The digest of a replica's state after it applied the entry at `index`. */
export type DigestSample = {
  readonly index: number;
  readonly digest: string;
};

const problem = record<VerifyProblem>({
  gid: groupId,
  kind: enumOf(problemKinds),
  detail: textUpTo(VERIFY_DETAIL_LENGTH_MAX),
});

export const readVerifyStatus: (value: ControlValue) => VerifyStatus = resultOf<VerifyStatus>({
  total: count,
  done: count,
  verified: count,
  bytes: count,
  problems: listOf(VERIFY_PROBLEMS_MAX, problem),
});

export function readDigestRequest(request: Fields): DigestRequest {
  return readFields<DigestRequest>({ gid: groupId, incarnation: count, raftId: count }, request, '');
}

export function readDigestSamples(value: ControlValue): readonly DigestSample[] {
  const sample = record<DigestSample>({ index: count, digest: textUpTo(16) });
  return list(fields(value, 'result').samples, 'result.samples', DIGEST_SAMPLES_MAX, sample);
}
