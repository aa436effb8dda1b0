import {
  CorruptionError,
  EMPTY_BYTES,
  type GroupName,
  NewerFormatError,
  putU32Big,
  putU53,
  putU53Big,
  Reader,
  u32BigAt,
  Writer,
} from '@flotilla/base';
import { readConfState, readReplicas, writeConfState, writeReplicas } from '@flotilla/wire';
import type { MembershipState } from './membership.ts';

/**
 * A replica's keys in the state store start with gid u32, group incarnation u64 and generation u32 (big
 * endian). An area byte follows, for the host's metadata or the state machine's keys. A snapshot copies one
 * generation into another, so values must not contain the prefix.
 */

export const PREFIX_BYTES = 16;
/** Maximum key length after the prefix. Every state store supports it, and no state machine needs as much. */
export const SUFFIX_BYTES_MAX = 1_536;
/** End of the replica key space. No group has the highest gid. */
export const REPLICAS_END: Uint8Array = Uint8Array.of(0xff, 0xff, 0xff, 0xff);
const AREA_META = 0;
const AREA_MACHINE = 1;

export function groupPrefix(group: GroupName): Uint8Array {
  const prefix = new Uint8Array(12);
  putU32Big(prefix, 0, group.gid);
  putU53Big(prefix, 4, group.incarnation);
  return prefix;
}

export function generationPrefix(group: GroupName, generation: number): Uint8Array {
  const prefix = new Uint8Array(PREFIX_BYTES);
  prefix.set(groupPrefix(group));
  putU32Big(prefix, 12, generation);
  return prefix;
}

/** Extracts the generation from a state store key. */
export function generationOf(key: Uint8Array): number {
  return u32BigAt(key, 12);
}

export function metaKey(group: GroupName, generation: number): Uint8Array {
  return withArea(group, generation, AREA_META);
}

/** The key of the quarantine marker, whose value is the reason. */
export function brokenKey(group: GroupName, generation: number): Uint8Array {
  return Uint8Array.of(...metaKey(group, generation), 1);
}

export function machinePrefix(group: GroupName, generation: number): Uint8Array {
  return withArea(group, generation, AREA_MACHINE);
}

function withArea(group: GroupName, generation: number, area: number): Uint8Array {
  const key = new Uint8Array(PREFIX_BYTES + 1);
  key.set(generationPrefix(group, generation));
  key[PREFIX_BYTES] = area;
  return key;
}

/** The host's metadata for a replica. It is committed atomically with the applied data. */
export interface ReplicaMeta extends MembershipState {
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** See `Replica.annotation`. Absent if empty. */
  readonly annotation?: Uint8Array;
}

const META_FORMAT = 2;

/** Offset of the membership in a record, after format, index and term. */
const META_HEAD_BYTES = 17;

/** Encodes a replica's metadata. It caches the encoded membership, which rarely changes between writes. */
export class MetaEncoder {
  #state: MembershipState | undefined;
  #membership: Uint8Array = EMPTY_BYTES;

  encode(
    appliedIndex: number,
    appliedTerm: number,
    state: MembershipState,
    annotation: Uint8Array = EMPTY_BYTES,
  ): Uint8Array {
    if (state !== this.#state) {
      const out = new Writer(128);
      writeConfState(out, state.confState);
      writeReplicas(out, state.members);
      out.u53(state.settledChange);
      this.#membership = out.finish();
      this.#state = state;
    }
    const record = new Uint8Array(META_HEAD_BYTES + this.#membership.length + annotation.length);
    record[0] = META_FORMAT;
    putU53(record, 1, appliedIndex);
    putU53(record, 9, appliedTerm);
    record.set(this.#membership, META_HEAD_BYTES);
    record.set(annotation, record.length - annotation.length);
    return record;
  }
}

export function decodeMeta(bytes: Uint8Array): ReplicaMeta {
  const from = new Reader(bytes);
  const format = from.u8();
  if (format > META_FORMAT) {
    throw new NewerFormatError(`the record of a replica has format ${format}: a newer version wrote it`, {
      format,
    });
  }
  if (format < META_FORMAT) throw new CorruptionError(`the record of a replica has invalid format ${format}`);
  return {
    appliedIndex: from.u53(),
    appliedTerm: from.u53(),
    confState: readConfState(from),
    members: readReplicas(from),
    settledChange: from.u53(),
    ...(from.remaining === 0 ? {} : { annotation: new Uint8Array(from.raw(from.remaining)) }),
  };
}
