import { GID_MAX, type StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { count, type Fields, fields, list, oneOf, optional, storeId, text } from '../control-fields.ts';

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

export function readVerifyParams(params: Fields): VerifyParams {
  return {
    store: storeId(params.store, 'params.store'),
    run: text(params.run, 'params.run', 64),
    gid: optional(params.gid, (value) => count(value, 'params.gid', GID_MAX)),
  };
}

export function readVerifyStatus(value: ControlValue): VerifyStatus {
  const result = fields(value, 'result');
  return {
    total: count(result.total, 'result.total'),
    done: count(result.done, 'result.done'),
    verified: count(result.verified, 'result.verified'),
    bytes: count(result.bytes, 'result.bytes'),
    problems: list(result.problems, 'result.problems', VERIFY_PROBLEMS_MAX, readProblem),
  };
}

function readProblem(value: ControlValue, where: string): VerifyProblem {
  const problem = fields(value, where);
  return {
    gid: count(problem.gid, `${where}.gid`, GID_MAX),
    kind: oneOf(problem.kind, `${where}.kind`, problemKinds),
    detail: text(problem.detail, `${where}.detail`, VERIFY_DETAIL_LENGTH_MAX),
  };
}

export function readDigestRequest(request: Fields): DigestRequest {
  return {
    gid: count(request.gid, 'gid', GID_MAX),
    incarnation: count(request.incarnation, 'incarnation'),
    raftId: count(request.raftId, 'raftId'),
  };
}

export function readDigestSamples(value: ControlValue): readonly DigestSample[] {
  return list(fields(value, 'result').samples, 'result.samples', DIGEST_SAMPLES_MAX, (each, where) => {
    const sample = fields(each, where);
    return {
      index: count(sample.index, `${where}.index`),
      digest: text(sample.digest, `${where}.digest`, 16),
    };
  });
}
