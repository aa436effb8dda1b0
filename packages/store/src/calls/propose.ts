import { Writer } from '@flotilla/base';
import type { Host, Refusal, Replica } from '@flotilla/host';
import { stampEntry } from '@flotilla/wire';

export type ProposalOutcome =
  | { readonly kind: 'applied'; readonly results: Uint8Array }
  | Refusal
  /** Leadership ended first: the entry may or may not take effect. */
  | { readonly kind: 'lost' };

export interface ProposalContext {
  readonly host: Host;
  /** Returns the timestamp for the replica's next entry. */
  readonly stampFor: (replica: Replica) => number;
}

export interface ProposalOptions {
  /** Writes the timestamp into the entry; by default, as a data group expects it. False for an entry without one. */
  readonly stamp?: ((entry: Uint8Array, time: number) => void) | false;
  /** True by default, because most of the store's own entries free space or decide ownership. */
  readonly isAllowedOnFullDisk?: boolean;
  /** Measures how long this replica takes to apply the entry. */
  readonly timing?: { readonly now: () => number; readonly onApplied: (ms: number) => void } | undefined;
}

/**
 * Proposes one entry to a local replica. Calls `done` once, synchronously if the entry is refused at admission.
 * Client batches do not use this function: they write their results straight into the connection's buffer.
 */
export function propose(
  context: ProposalContext,
  replica: Replica,
  entry: Uint8Array,
  done: (outcome: ProposalOutcome) => void,
  { stamp = stampEntry, isAllowedOnFullDisk = true, timing }: ProposalOptions = {},
): void {
  const results = new Writer(64);
  let applyingAtMs = 0;
  context.host.propose(replica, {
    data: entry,
    spares: () => isAllowedOnFullDisk,
    prepare: () => {
      if (stamp !== false) stamp(entry, context.stampFor(replica));
    },
    out: () => {
      applyingAtMs = timing?.now() ?? 0;
      return results;
    },
    applied: () => {
      timing?.onApplied(timing.now() - applyingAtMs);
      done({ kind: 'applied', results: results.take() });
    },
    refused: done,
    lost: () => done({ kind: 'lost' }),
  });
}
