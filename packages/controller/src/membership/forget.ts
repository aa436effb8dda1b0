import type { StoreId } from '@flotilla/base';
import { type ClusterConfig, type GroupRecord, namedReplicas } from '@flotilla/wire';
import { type Decision, refused, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { formatList } from '../text.ts';
import { nameOf } from './members.ts';

/** Removes a permanently stopped store from the config. */
export interface ForgetCommand {
  readonly kind: 'forget';
  readonly store: StoreId;
}

export const forgetCommands: CommandSpecs<ForgetCommand> = {
  forget: {
    read: field.all({ store: field.storeId }),
    decide: ({ config }, { store }) => forget(config, store),
  },
};

/**
 * Removes a store without replicas from the config, along with its draining flag. A later registration under
 * its ID creates a new store, whatever its disk. A running store would register again immediately. Liveness
 * is not replicated state, so the leader checks it before proposing.
 */
function forget(config: ClusterConfig, storeId: StoreId): Decision {
  const stores = config.stores.filter((store) => store.storeId !== storeId);
  if (stores.length === config.stores.length) {
    const known = formatList(stores.map((store) => store.storeId));
    return unchanged(`no store ${storeId} is known. Known stores: ${known}`);
  }
  const groups = [config.controller, ...config.groups].filter((group) => hasReplicaOn(group, storeId));
  if (groups.length > 0) {
    return refused(
      'store-in-use',
      `store ${storeId} cannot be forgotten: ${formatList(groups.map(nameOf))} ${groups.length === 1 ? 'is' : 'are'} there. ` +
        `Bring all to other stores first: flotilla drain ${storeId}`,
    );
  }
  return {
    kind: 'changed',
    cause: `forget store ${storeId}`,
    message: `store ${storeId} is forgotten; should it ever start again, it joins as a new one`,
    stores,
  };
}

/** Whether the store holds a replica of the group, or is the target of its open replacement. */
function hasReplicaOn(group: GroupRecord, storeId: StoreId): boolean {
  return namedReplicas(group).some((place) => place.storeId === storeId);
}
