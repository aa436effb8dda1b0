import { Reader, type StoreId, Writer } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { bytes, count, fields, list, oneOf, text } from '../control-fields.ts';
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

/** Stores and groups are packed into bytes: a large cluster would exceed the element limit of admin replies. */
export function encodeUpgradeStatus({ stores, pendingGroups, ...summary }: UpgradeStatus): ControlValue {
  const out = new Writer(256);
  out.u32(stores.length);
  for (const store of stores) {
    out.text(store.storeId);
    out.text(store.state);
    out.u8(store.formatMax);
    out.u8(store.storageFormat);
  }
  out.u32(pendingGroups.length);
  for (const gid of pendingGroups) out.u32(gid);
  return { ...summary, lists: out.take() };
}

export function readUpgradeStatus(value: ControlValue): UpgradeStatus {
  const result = fields(value, 'result');
  const from = new Reader(bytes(result.lists, 'result.lists'));
  return {
    state: oneOf(result.state, 'result.state', upgradeStates),
    format: count(result.format, 'result.format'),
    targetFormat: count(result.targetFormat, 'result.targetFormat'),
    stores: Array.from({ length: from.count(limits.storesMax, 6) }, () => ({
      storeId: from.text(64),
      state: oneOf(from.text(64), 'the state of a store', storeStates),
      formatMax: from.u8(),
      storageFormat: from.u8(),
    })),
    groups: count(result.groups, 'result.groups'),
    pendingGroups: Array.from({ length: from.count(limits.groupsMax, 4) }, () => from.u32()),
    blockers: list(result.blockers, 'result.blockers', BLOCKERS_MAX, text),
  };
}
