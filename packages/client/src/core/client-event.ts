import type { StoreId } from '@flotilla/base';
import type { RetryReason } from './failure.ts';

/** Diagnostic events for conditions that the client handles transparently. */
export type ClientEvent =
  /** An operation is retried after a rejection, a lost reply or a wait. */
  | {
      readonly event: 'retry';
      readonly shard: number;
      readonly gid: number;
      readonly reason: RetryReason['kind'];
    }
  /** The client now routes by this config. */
  | { readonly event: 'config'; readonly number: number }
  | { readonly event: 'connected'; readonly address: string; readonly storeId: StoreId }
  /** A connection was lost, or could not be made. */
  | { readonly event: 'disconnected'; readonly address: string; readonly reason: string };
