import type { StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { count, finiteNumber, listOf, record, storeId, text } from '../control-fields.ts';

/** The most entries in a store's report, and in the status. */
const USER_LOADS_MAX = 16;

/** The recent reads and writes of one user at one store. Rates are per second. */
export type UserLoad = {
  /** Empty for the clients without a user. */
  readonly user: string;
  readonly storeId: StoreId;
  /** The connections that have sent a request within the last second. */
  readonly connections: number;
  /** The address of the connection with the highest cost; empty if all were short-lived. */
  readonly busiest: string;
  readonly operations: number;
  /** The size of requests, and of the results of reads. */
  readonly bytes: number;
  /** The measured time of reads, plus an estimate for writes. */
  readonly costMs: number;
  /** Batches that a rate limit or a long queue has refused. */
  readonly refused: number;
};

const userLoads = listOf(
  USER_LOADS_MAX,
  record<UserLoad>({
    user: text,
    storeId,
    connections: count,
    busiest: text,
    operations: finiteNumber,
    bytes: finiteNumber,
    costMs: finiteNumber,
    refused: finiteNumber,
  }),
);

export function readUserLoads(value: ControlValue, name = 'users'): readonly UserLoad[] {
  return userLoads(value, name);
}

export function highestLoads(loads: readonly UserLoad[]): readonly UserLoad[] {
  return loads.toSorted((left, right) => right.costMs - left.costMs).slice(0, USER_LOADS_MAX);
}
