import type { StoreId } from '@flotilla/base';
import type { Trouble } from './failure.ts';

/** What a client copes with by itself, so that no caller sees it. */
export type ClientEvent =
  /** One operation is routed again, after a refusal, a lost answer or a wait. */
  | {
      readonly event: 'retry';
      readonly shard: number;
      readonly gid: number;
      readonly reason: Trouble['kind'];
    }
  /** Calls are routed by this config from now on. */
  | { readonly event: 'config'; readonly number: number }
  | { readonly event: 'connected'; readonly address: string; readonly storeId: StoreId }
  /** A connection was lost, or could not be made. */
  | { readonly event: 'disconnected'; readonly address: string; readonly reason: string };
