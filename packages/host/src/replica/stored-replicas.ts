import { type GroupName, must, prefixEnd, putU32Big, u32BigAt, u64BigAt, utf8Decode } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import {
  brokenKey,
  decodeMeta,
  generationOf,
  generationPrefix,
  machinePrefix,
  metaKey,
  REPLICAS_END,
  type ReplicaMeta,
} from './layout.ts';

/** One stored generation of a replica's state, either current or left over. */
export interface StoredReplica {
  readonly group: GroupName;
  readonly generation: number;
  /** Undefined for an incomplete snapshot, or if the record was lost. */
  readonly meta: ReplicaMeta | undefined;
  /** The quarantine reason; undefined for a healthy replica. */
  readonly broken: string | undefined;
  /** The key prefix of the state machine. */
  readonly machine: Uint8Array;
}

/** Lists the stored generations of all groups, or of one, for inspection. It opens no replica. */
export function* storedReplicas(state: StateView, gid?: number): Generator<StoredReplica> {
  const end = gid === undefined ? REPLICAS_END : gidKey(gid + 1);
  for (let from = gidKey(gid ?? 0); ;) {
    const next = firstReplica(state, from, end);
    if (next === undefined) return;
    const { group, generation } = next;
    const meta = state.get(metaKey(group, generation))?.slice();
    const broken = state.get(brokenKey(group, generation));
    yield {
      ...next,
      meta: meta && decodeMeta(meta),
      broken: broken && utf8Decode(broken),
      machine: machinePrefix(group, generation),
    };
    from = must(prefixEnd(generationPrefix(group, generation)), 'no group has the highest id');
  }
}

function gidKey(gid: number): Uint8Array {
  const key = new Uint8Array(4);
  putU32Big(key, 0, gid);
  return key;
}

function firstReplica(
  state: StateView,
  from: Uint8Array,
  end: Uint8Array,
): { readonly group: GroupName; readonly generation: number } | undefined {
  let found: { readonly group: GroupName; readonly generation: number } | undefined;
  state.scan(from, end, (key) => {
    const group = { gid: u32BigAt(key, 0), incarnation: u64BigAt(key, 4) };
    found = { group, generation: generationOf(key) };
    return false;
  });
  return found;
}
