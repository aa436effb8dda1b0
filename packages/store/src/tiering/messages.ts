import type { ReferenceSlice } from '@flotilla/kv';
import type { ControlValue } from '@flotilla/ports';
import {
  controlFields,
  type GroupTierStatus,
  limits,
  OBJECT_ID_BYTES,
  readGroupTiers,
  writeGroupTiers,
} from '@flotilla/wire';
import {
  appended,
  extensibleMessage,
  hex,
  type Layout,
  map,
  message,
  repeated,
  struct,
  text32,
  u32,
  u53,
  type ValueOf,
  withSentinel,
} from '@flotilla/wire/layout';
import type { Findings } from './findings.ts';

/** What stores ask each other about tiering. Lists are binary, because a control value has few elements. */

const { bytes, count, enumOf, fields, flag, groupId, optionalOf, readFields, resultOf, text } = controlFields;

/** A request to the leader of a group. */
export type GroupRequest = { readonly gid: number } & (
  | {
      /** One slice of a sweep. The group first advances its log time if it is behind `time`. */
      readonly step: 'references';
      readonly shard: number;
      readonly cursor: Uint8Array;
      readonly time: number;
    }
  | {
      /** What refers to objects in one slice, after all entries that were proposed under configs before `config`. Since format 4. */
      readonly step: 'usage';
      readonly shard: number;
      readonly cursor: Uint8Array;
      readonly config: number;
    }
  | {
      /** The cold bytes under a prefix in one slice. */
      readonly step: 'measure';
      readonly shard: number;
      readonly cursor: Uint8Array;
      readonly prefix: string;
    }
  | {
      /** Starts a relocation. It is repeated until the reply says that the relocation has ended. */
      readonly step: 'relocate';
      readonly id: number;
      readonly objects: Uint8Array;
    }
);

export type ProbeRequest = { readonly step: 'probe'; readonly destination: string; readonly name: string };

/** Succeeds if no pass of the store can act on a config before `config` any more. Since format 4. */
export type FenceRequest = { readonly step: 'fence'; readonly config: number };

export function readTierRequest(value: ControlValue): GroupRequest | ProbeRequest | FenceRequest {
  const from = fields(value, 'the request');
  const step = enumOf(['references', 'measure', 'relocate', 'probe', 'usage', 'fence'])(from.step, 'step');
  const slice = { gid: groupId, shard: count, cursor: bytes };
  switch (step) {
    case 'references':
      return { step, ...readFields({ ...slice, time: count }, from, '') };
    case 'usage':
      return { step, ...readFields({ ...slice, config: count }, from, '') };
    case 'fence':
      return { step, ...readFields({ config: count }, from, '') };
    case 'measure':
      return { step, ...readFields({ ...slice, prefix: text }, from, '') };
    case 'relocate':
      return { step, ...readFields({ gid: groupId, id: count, objects: bytes }, from, '') };
    case 'probe':
      return { step, ...readFields({ destination: text, name: text }, from, '') };
  }
}

export type SliceReply = Omit<ReferenceSlice, 'references'> & {
  /** The referenced bytes of each object. */
  readonly objects: Uint8Array;
  /** The subset of `objects` that only events refer to. */
  readonly ofEvents: Uint8Array;
  /** The bytes that compression saves in each object. */
  readonly savings: Uint8Array;
};

const sliceFields = {
  next: optionalOf(bytes),
  isConclusive: flag,
  time: count,
  depth: count,
  revision: count,
};

export const readSliceReply: (value: ControlValue) => SliceReply = resultOf<SliceReply>({
  ...sliceFields,
  objects: bytes,
  ofEvents: bytes,
  savings: bytes,
});

/** The numbers of stubs in a slice. */
export type UsageReply = Omit<ReferenceSlice, 'references'> & {
  readonly records: number;
  readonly events: number;
};

export const readUsageReply: (value: ControlValue) => UsageReply = resultOf<UsageReply>({
  ...sliceFields,
  records: count,
  events: count,
});

export type MeasureReply = { readonly coldBytes: number; readonly next: Uint8Array | undefined };

export const readMeasureReply: (value: ControlValue) => MeasureReply = resultOf<MeasureReply>({
  coldBytes: count,
  next: optionalOf(bytes),
});

export type RelocateReply = { readonly hasEnded: boolean };

export const readRelocateReply: (value: ControlValue) => RelocateReply = resultOf<RelocateReply>({
  hasEnded: flag,
});

/** A number for each object ID. */
export const objectNumbers = message(map(repeated(struct({ key: hex(OBJECT_ID_BYTES), value: u53 }))));

/** The statuses of groups, followed by the term of each. */
const groupsWithTerms: Layout<readonly { readonly term: number; readonly status: GroupTierStatus }[]> = {
  bytesMin: u32.bytesMin,
  write(out, groups) {
    writeGroupTiers(
      out,
      groups.map(({ status }) => status),
    );
    for (const { term } of groups) out.u53(term);
  },
  read: (from) => readGroupTiers(from).map((status) => ({ status, term: from.u53() })),
};

/** A store's part of the status. */
export const tierReport = extensibleMessage(
  struct({
    collectionProblem: withSentinel(text32(limits.peerFrameBytes), ''),
    /** Those that it leads. */
    groups: groupsWithTerms,
    findings: appended<Findings>(struct({ retainedBytes: u53, missingObjects: u53 })),
  }),
);
export type TierReport = ValueOf<typeof tierReport>;
