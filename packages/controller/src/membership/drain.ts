import type { StoreId } from '@flotilla/base';
import { type ClusterConfig, features, type GroupRecord, limits, type StoreRecord } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { type Decision, refused, unchanged } from '../commands/decision.ts';
import * as field from '../commands/fields.ts';
import type { CommandSpecs } from '../commands/spec.ts';
import { blockedDrain } from '../placement/constraints.ts';
import { formatList, plural } from '../text.ts';
import { learnerStores } from './learners.ts';
import { nameOf } from './members.ts';
import { hasQuorum, isLost, type Replacement, replacementsAhead, storesOf } from './replacements.ts';

/** `drain` moves all replicas off a store. `undrain` stops the drain and keeps the remaining replicas. */
export interface DrainCommand {
  readonly kind: 'drain' | 'undrain';
  readonly store: StoreId;
  /** The stores that the leader found unable to receive the replicas of a drain. Since format 5. */
  readonly unavailable?: readonly StoreId[] | undefined;
}

const readUnavailable = field.all({
  unavailable: field.optional(field.list(limits.storesMax, field.storeId)),
});

export const drainCommands: CommandSpecs<DrainCommand> = {
  drain: {
    entryFormat: ({ unavailable }) => unavailable && features.storeChoice,
    read: (from, format) => ({
      store: field.storeId(from.store, 'store'),
      ...(supports(format, 'storeChoice') && readUnavailable(from)),
    }),
    decide: ({ config }, command) => drain(config, command),
  },
  undrain: {
    read: field.all({ store: field.storeId }),
    decide: ({ config }, { store }) => undrain(config, store),
  },
};

/**
 * Marks a store as draining. It keeps serving its replicas until they are replaced, which `replacements.ts`
 * schedules a few at a time.
 */
function drain(config: ClusterConfig, { store: storeId, unavailable = [] }: DrainCommand): Decision {
  const store = config.stores.find((each) => each.storeId === storeId);
  if (store === undefined) return unknownStore(config, storeId);
  const avoidedStores = unavailable.length > 0 ? unavailable : undefined;
  if (store.draining) {
    const left = leavingText(config, storeId, [], 'it holds nothing any more');
    const message = `store ${storeId} is draining already${left}`;
    const isCurrent = avoidedStores?.join() === config.extensions?.avoidedStores?.join();
    if (isCurrent || groupsOn(config, [storeId]).length === 0) return unchanged(message);
    return { kind: 'changed', cause: `drain store ${storeId} again`, message, extensions: { avoidedStores } };
  }
  const stores = withDraining(config, store, true);
  const stay = stores.filter((each) => !each.draining);
  // Include groups on other draining stores, which may have needed this store as their target.
  const leaving = stores.filter((each) => each.draining).map((each) => each.storeId);
  const stuck = groupsOn(config, leaving).filter((group) => storesNeeded(group, stay) > stay.length);
  if (stuck.length > 0) return tooFewStores(config, storeId, stuck, stay);
  const extensions = { ...config.extensions, avoidedStores };
  const after = { ...config, number: config.number + 1, stores, extensions };
  const blocked = groupsOn(config, leaving).filter((group) => blockedDrain(after, group) !== undefined);
  if (blocked.length > 0) {
    return refused(
      'placement-violated',
      `store ${storeId} cannot drain: the remaining stores cannot meet the placement policy of ` +
        `${formatList(blocked.map(nameOf))}. Start another store in its region and zone, or see flotilla placement`,
    );
  }
  const notes = learnerNotes(config, storeId);
  const none = notes.length === 0 ? 'it holds no replica' : 'it holds no voter';
  return {
    kind: 'changed',
    cause: `drain store ${storeId}`,
    message: [
      `store ${storeId} drains${leavingText(after, storeId, replacementsAhead(after), none)}`,
      ...notes,
    ].join('\n'),
    stores,
    extensions,
  };
}

/** Stops a drain and cancels its open replacements, unless they are past their commit point. */
function undrain(config: ClusterConfig, storeId: StoreId): Decision {
  const store = config.stores.find((each) => each.storeId === storeId);
  if (store === undefined) return unknownStore(config, storeId);
  if (!store.draining) return unchanged(`store ${storeId} is not draining`);
  const stay = (group: GroupRecord): GroupRecord => {
    const { change } = group;
    const outgoing = group.replicas.find((place) => place.raftId === change?.remove);
    const isDrained = outgoing?.storeId === storeId && outgoing.storeIncarnation === store.incarnation;
    return change === undefined || !isDrained ? group : { ...group, change: { ...change, cancelling: true } };
  };
  return {
    kind: 'changed',
    cause: `store ${storeId} stays`,
    message: `store ${storeId} stays, and keeps the replicas that it still has`,
    stores: withDraining(config, store, false),
    groups: config.groups.map(stay),
    controller: stay(config.controller),
  };
}

/**
 * Describes the read replicas that stay on a drained store. Read replicas serve their own site, so a drain does not
 * move them.
 */
function learnerNotes(config: ClusterConfig, storeId: StoreId): string[] {
  const stores = storesOf(config);
  const held = config.groups.filter((group) => learnerStores(group).includes(storeId));
  const note = (groups: readonly GroupRecord[], outcome: string): string[] =>
    groups.length === 0 ? [] : [`its read replicas of ${formatList(groups.map(nameOf))} ${outcome}`];
  return [
    ...note(
      held.filter((group) => hasQuorum(stores, group)),
      'are removed, not moved',
    ),
    ...note(
      held.filter((group) => !hasQuorum(stores, group)),
      'stay, because the quorum is lost: keep its data directory',
    ),
  ];
}

function unknownStore({ stores }: ClusterConfig, storeId: StoreId): Decision {
  const known = formatList(stores.map((store) => store.storeId));
  return refused('unknown-store', `store ${storeId} is not known. Known stores: ${known}`);
}

function withDraining(config: ClusterConfig, store: StoreRecord, draining: boolean): readonly StoreRecord[] {
  return config.stores.map((each) => (each === store ? { ...each, draining } : each));
}

function groupsOn(config: ClusterConfig, stores: readonly StoreId[]): readonly GroupRecord[] {
  return [config.controller, ...config.groups].filter((group) =>
    group.replicas.some((place) => stores.includes(place.storeId)),
  );
}

/** Returns how many stores a group needs. An open addition counts, unless the drain cancels it. */
function storesNeeded({ replicas, change }: GroupRecord, stay: readonly StoreRecord[]): number {
  const isGrowing =
    change?.remove === 0 && !change.cancelling && stay.some(({ storeId }) => storeId === change.add.storeId);
  return replicas.length + (isGrowing ? 1 : 0);
}

function tooFewStores(
  config: ClusterConfig,
  storeId: StoreId,
  stuck: readonly GroupRecord[],
  stay: readonly StoreRecord[],
): Decision {
  const most = Math.max(...stuck.map((group) => storesNeeded(group, stay)));
  const rest = formatList(stay.map((store) => store.storeId));
  const seed = stay[0] ?? config.stores[0];
  return refused(
    'too-few-stores',
    `store ${storeId} cannot drain: ${formatList(stuck.map(nameOf))} ${stuck.length === 1 ? 'needs' : 'need'} ` +
      `${plural(most, 'store')}, and only ${stay.length} would be left (${rest}). Start another one first: flotilla store ` +
      `--id NAME --listen HOST:PORT --data DIR --join ${seed?.address}`,
  );
}

/** Maximum replacements listed in a response. */
const NAMED_MAX = 16;

/** `: group 1 goes to s4, group 2 goes to s5`; `none` if the store holds nothing. */
function leavingText(
  config: ClusterConfig,
  storeId: StoreId,
  ahead: readonly Replacement[],
  none: string,
): string {
  const held = groupsOn(config, [storeId]);
  if (held.length === 0) return `: ${none}`;
  const stores = storesOf(config);
  const going = held.filter((group) => hasQuorum(stores, group));
  const lost = lostText(
    stores,
    storeId,
    held.filter((group) => !hasQuorum(stores, group)),
  );
  if (going.length === 0) return lost;
  const own = ahead.filter(({ from }) => from === storeId).slice(0, NAMED_MAX);
  if (own.length === 0) return `: ${formatList(going.map(nameOf))} still to go${lost}`;
  const parts = own.map(({ gid, to }) => `${nameOf({ gid })} goes to ${to}`);
  const more = going.length > own.length ? ` and ${going.length - own.length} more` : '';
  return `: ${parts.join(', ')}${more}${lost}`;
}

/** Warns, on a separate line, about groups that lost their quorum: this store may hold their last copy. */
function lostText(
  stores: ReadonlyMap<StoreId, StoreRecord>,
  storeId: StoreId,
  groups: readonly GroupRecord[],
): string {
  if (groups.length === 0) return '';
  const hasData = groups.some(({ replicas }) =>
    replicas.some((place) => place.storeId === storeId && !isLost(stores, place)),
  );
  const have = groups.length === 1 ? 'has lost its' : 'have lost their';
  const keep = hasData ? `: keep the data directory of ${storeId}` : '';
  return `\n${formatList(groups.map(nameOf))} ${have} majority and cannot move${keep}`;
}
