import type { StoreId } from '@flotilla/base';
import type { RetryReason } from './failure.ts';

/**
 * A message on `EVENT_CHANNEL`. The client handles these events itself.
 *
 * - `retry`: an operation is retried after a rejection, a lost reply or a wait.
 * - `config`: the client now routes by this config.
 * - `connected`: a connection to a store has opened.
 * - `disconnected`: a connection was lost, or could not be made.
 */
export type ClientEvent =
  | {
      readonly event: 'retry';
      readonly shard: number;
      readonly gid: number;
      readonly reason: RetryReason['kind'];
    }
  | { readonly event: 'config'; readonly number: number }
  | { readonly event: 'connected'; readonly address: string; readonly storeId: StoreId }
  | { readonly event: 'disconnected'; readonly address: string; readonly reason: string };
