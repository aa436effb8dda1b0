import type { StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { bytes, count, fields, listOf, oneOf, text } from '../control-fields.ts';
import { converted, extensibleMessage, type Layout, list, struct, text32, u8, u32 } from '../layout.ts';
import { limits } from '../limits.ts';

const upgradeStates = [
  /** Finalization would be refused: see `blockers`. */
  'blocked',
  'ready',
  /** The controller has set the format, and some groups have not switched yet. */
  'finalizing',
  'finalized',
] as const;

const storeStates = ['upgraded', 'outdated', 'unreachable'] as const;
const BLOCKERS_MAX = 16;

export type StoreUpgradeStatus = {
  readonly storeId: StoreId;
  /** `outdated`: its binary does not support the target format. */
  readonly state: (typeof storeStates)[number];
  /** Newest format that its binary supports; 0 if it is unreachable. */
  readonly formatMax: number;
  /** Format of its data directory, which older binaries refuse to open; 0 if it is unreachable. */
  readonly storageFormat: number;
};

export type UpgradeStatus = {
  readonly state: (typeof upgradeStates)[number];
  /** The format that the cluster uses. */
  readonly format: number;
  /** The format after finalization: the newest that a store supports. */
  readonly targetFormat: number;
  readonly stores: readonly StoreUpgradeStatus[];
  /** Number of data groups. */
  readonly groups: number;
  /** Data groups of which no reachable replica has switched to the target format. */
  readonly pendingGroups: readonly number[];
  /** Why finalization would be refused, and what to do about it. */
  readonly blockers: readonly string[];
};

const store: Layout<StoreUpgradeStatus> = struct({
  storeId: text32(64),
  state: converted(text32(64), (state) => oneOf(state, 'the state of a store', storeStates), String),
  formatMax: u8,
  storageFormat: u8,
});
const lists = extensibleMessage(
  struct({ stores: list(store, limits.storesMax), pendingGroups: list(u32, limits.groupsMax) }),
);

/**
 * Encodes the status of an upgrade. Stores and groups are packed into bytes: a large cluster would exceed the
 * element limit of admin replies.
 */
export function encodeUpgradeStatus({ stores, pendingGroups, ...summary }: UpgradeStatus): ControlValue {
  return { ...summary, lists: lists.encode({ stores, pendingGroups }) };
}

export function readUpgradeStatus(value: ControlValue): UpgradeStatus {
  const result = fields(value, 'result');
  const { stores, pendingGroups } = lists.decode(bytes(result.lists, 'result.lists'));
  return {
    state: oneOf(result.state, 'result.state', upgradeStates),
    format: count(result.format, 'result.format'),
    targetFormat: count(result.targetFormat, 'result.targetFormat'),
    stores,
    groups: count(result.groups, 'result.groups'),
    pendingGroups,
    blockers: listOf(BLOCKERS_MAX, text)(result.blockers, 'result.blockers'),
  };
}
