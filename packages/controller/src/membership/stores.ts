import { encodeCause } from '@flotilla/base';
import {
  clusterFormat,
  inRegion,
  limits,
  readRegion,
  type StoreInfo,
  type StoreRecord,
  withPublicKey,
} from '@flotilla/wire';
import { NODE_BYTES_MAX } from '@flotilla/wire/internal/node-name';
import { supports } from '@flotilla/wire/internal/versions';
import { type ControllerView, type Decision, refused, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import type { CommandSpecs } from '../commands/spec.ts';

/** Sent by a store each time it starts. */
export interface RegisterStoreCommand extends StoreInfo {
  readonly kind: 'registerStore';
  /** The cluster format to which the store has raised its storage format; 1 if absent. */
  readonly format?: number;
}

export const storeCommands: CommandSpecs<RegisterStoreCommand> = {
  registerStore: {
    read: (from, format) => {
      const region = supports(format, 'regions')
        ? field.optional(readRegion)(from.region, 'store.region')
        : undefined;
      const node = supports(format, 'storeChoice')
        ? field.optional(field.text(NODE_BYTES_MAX))(from.node, 'store.node')
        : undefined;
      return {
        ...inRegion(field.store(from, 'store'), region),
        ...(node && { node }),
        ...field.format(format),
      };
    },
    decide: registerStore,
  },
};

/**
 * Adds or updates the record of a store.
 *
 * A store registers each time it starts. The higher address version wins, so a delayed or duplicate
 * registration from an earlier run has no effect.
 *
 * An empty data directory is a new incarnation with its own version counter, and replaces the old incarnation
 * at any version. It inherits no replicas, because group records name the incarnation. They are replaced
 * under new Raft IDs (`replacements.ts`).
 *
 * A former incarnation may return only with a higher version than it ever had. Otherwise:
 * 1. s1 registers as A at version 5, and a duplicate of the message is delayed.
 * 2. s1 loses its disk and registers as B.
 * 3. The duplicate arrives, and the config names A, which no longer exists.
 *
 * Rejecting A permanently would also be wrong: its disk may only have been detached, with its data intact.
 */
function registerStore(view: ControllerView, command: RegisterStoreCommand): Decision {
  const { config } = view;
  const { kind: _, format = 1, ...store } = command;
  if (format < clusterFormat(config)) {
    return refused(
      'format-not-raised',
      `the cluster uses format ${clusterFormat(config)} and store ${store.storeId} format ${format}: upgrade its binary`,
      'backoff',
    );
  }
  const known = config.stores.find((each) => each.storeId === store.storeId);
  if (known === undefined) {
    if (config.stores.length >= limits.storesMax) {
      return refused(
        'limit-reached',
        `a cluster has at most ${limits.storesMax} stores; ${store.storeId} is one more`,
      );
    }
    const message = `store ${store.storeId} registered at ${store.address}`;
    return changed(`register store ${store.storeId}`, message, [
      ...config.stores,
      { ...store, draining: false },
    ]);
  }
  return known.incarnation === store.incarnation
    ? updateAddress(config.stores, known, store)
    : newIncarnation(view, known, store);
}

function updateAddress(stores: readonly StoreRecord[], known: StoreRecord, store: StoreInfo): Decision {
  if (store.addressVersion < known.addressVersion) {
    return unchanged(`store ${store.storeId} is known by newer facts, version ${known.addressVersion}`);
  }
  if (store.addressVersion === known.addressVersion) {
    if (store.address === known.address && store.zone === known.zone) {
      if (store.region === undefined || store.region === known.region) {
        // A running store adds its node after a bootstrap or an upgrade.
        const text = `store ${store.storeId} on node ${store.node}`;
        if (store.node && known.node === undefined) return changed(text, text, replaced(stores, store));
        return unchanged(`store ${store.storeId} is registered at ${store.address}`);
      }
      // Neither the first config nor one of format 1 has regions, so a running store adds its own later.
      const text = `store ${store.storeId} in region ${store.region}`;
      if (known.region === undefined) return changed(text, text, replaced(stores, store));
    }
    return refused(
      'stale-store',
      `store ${store.storeId} is registered at ${known.address} (zone "${known.zone}") under version ` +
        `${known.addressVersion}: to register at ${store.address} (zone "${store.zone}") raise the version. ` +
        'If the store did not move, two processes may be using one store id',
    );
  }
  const message = `store ${store.storeId} registered at ${store.address}`;
  return changed(`store ${store.storeId} at ${store.address}`, message, replaced(stores, store));
}

function newIncarnation(view: ControllerView, known: StoreRecord, store: StoreInfo): Decision {
  const former = view.formerVersion(store.storeId, store.incarnation);
  if (former !== undefined && store.addressVersion <= former) {
    return refused(
      'stale-store',
      `incarnation ${store.incarnation} of store ${store.storeId} was replaced by ${known.incarnation}: ` +
        'a process that still runs on the former data directory must be stopped, or restarted if it shall take over',
    );
  }
  const message =
    `store ${store.storeId} registered at ${store.address} with a new data directory (incarnation ` +
    `${store.incarnation}): new replicas take the place of those of incarnation ${known.incarnation}`;
  return {
    ...changed(
      encodeCause({ kind: 'newIncarnation', store: store.storeId }),
      message,
      replaced(view.config.stores, store),
    ),
    former: known,
  };
}

/**
 * Returns the stores with one record updated. A store that reports no region keeps its last one, because the lookup
 * of its node's labels can fail.
 */
function replaced(stores: readonly StoreRecord[], store: StoreInfo): readonly StoreRecord[] {
  return stores.map((each) => {
    if (each.storeId !== store.storeId) return each;
    const { node: _, ...kept } = each;
    return withPublicKey({ ...kept, ...store }, each.incarnation === store.incarnation ? each.publicKey : '');
  });
}

function changed(cause: string, message: string, stores: readonly StoreRecord[]) {
  const sorted = [...stores].sort((left, right) => (left.storeId < right.storeId ? -1 : 1));
  return { kind: 'changed' as const, cause, message, stores: sorted };
}
