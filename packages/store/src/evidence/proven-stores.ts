import { DecodeError, hexDecode } from '@flotilla/base';
import type { Signing } from '@flotilla/ports';
import { type ClusterConfig, openProof, type SignedBatch, type StoreRecord } from '@flotilla/wire';
import type { ConfirmedKeys } from './confirmed-keys.ts';

/** Returns the stores against which the config holds a proof that this store has verified with a confirmed key. */
export type ProvenStores = (config: ClusterConfig) => readonly StoreRecord[];

/**
 * Returns a function that lists the stores against which a recorded proof is valid. The controller's leader may be
 * the store that is tampered with, so a recorded proof is only a claim.
 */
export function provenStores(signing: Signing | undefined, keys: ConfirmedKeys): ProvenStores {
  const authors = new WeakMap<object, SignedBatch | undefined>();
  return ({ stores, extensions }) =>
    (extensions?.proofs ?? []).flatMap((record) => {
      if (signing !== undefined && !authors.has(record)) authors.set(record, authorOf(record.proof, signing));
      const author = authors.get(record);
      if (author?.storeId !== record.storeId || author.incarnation !== record.incarnation) return [];
      // The cluster ID is not compared, because a recovered cluster keeps its keys and proofs.
      return stores.filter(
        (store) =>
          store.storeId === author.storeId &&
          store.incarnation === author.incarnation &&
          store.publicKey === author.publicKey &&
          keys.has(store),
      );
    });
}

function authorOf(proof: string, signing: Signing): SignedBatch | undefined {
  try {
    const bytes = hexDecode(proof);
    return bytes === undefined ? undefined : openProof(bytes, signing).author;
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause;
    return undefined;
  }
}
