import {
  bool,
  bytes32,
  checked,
  code,
  copied,
  enumeration,
  list,
  message,
  optional,
  struct,
  text16,
  text32,
  u16,
  u32,
  u53,
  type ValueOf,
  variants,
} from '../layout.ts';
import { limits } from '../limits.ts';
import { digest } from '../moves/move-entries.ts';
import { backupLimits } from './backup-messages.ts';
import { withDivisions } from './divisions.ts';

/**
 * What an archiver asks of a data group. Since format 4.
 *
 *   journal frame:  request u32 · gid u32 · step u8 · fields of the step
 *   results:        `BackupStatus.ok` u8 · the results of a read
 *
 * The steps up to `drop` become entries of kind `EntryBody.journal`. They may be delayed or repeated. An archiver is identified
 * by a number, and a shard ignores the steps of all but the highest that it has seen.
 */

export const journalLimits = {
  /** A shard stores its journal in items of this size. Apply depends on it. */
  chunkBytes: 4_096,
  /** A leader drops the journals of its group once they are larger, or take more than their share of the disk. */
  groupBytes: 4_294_967_296,
  /** The bytes that one `read` may ask for. */
  readBytes: 524_288,
} as const;

export const JournalStep = {
  /** Takes over the journals, and starts those that are closed. */
  open: 1,
  /** Frees what the archiver has stored. */
  acknowledge: 2,
  /** Closes the journals, because the cluster is no longer to be followed. */
  stop: 3,
  /** Closes the journals, because they are too large. */
  drop: 4,
  /** Reports the leader's applied state, without waking the group. */
  survey: 5,
  /** Holds the leader's proposals, and reports once it has applied its log. */
  pause: 6,
  /** Reports by a linearizable read, and ends the hold. */
  confirm: 7,
  read: 8,
} as const;

const journalRange = struct({
  shard: u16,
  from: u53,
  bytes: u32,
  /** The checksum that a report gave for the position `from`. */
  checksum: optional(u32),
});
export type JournalRange = ValueOf<typeof journalRange>;

export const journalRequest = message(
  variants(
    'step',
    code(JournalStep, (step) => `journal step ${step} is not known here`),
    {
      [JournalStep.open]: { archiver: u53 },
      [JournalStep.acknowledge]: {
        archiver: u53,
        archivedAt: u53,
        positions: list(struct({ shard: u16, position: u53 }), limits.shardCountMax),
      },
      [JournalStep.stop]: { archiver: u53 },
      [JournalStep.drop]: {},
      [JournalStep.survey]: { archiver: u53, archivedAt: u53 },
      [JournalStep.pause]: { holdMs: u16 },
      [JournalStep.confirm]: {},
      [JournalStep.read]: {
        ranges: checked(
          list(journalRange, limits.shardCountMax),
          (ranges) =>
            ranges.reduce((sum, { bytes }) => sum + bytes, 0) > journalLimits.readBytes &&
            `a read of journals exceeds ${journalLimits.readBytes} bytes`,
        ),
      },
    },
  ),
);
export type JournalRequest = ValueOf<typeof journalRequest>;
export type JournalEntry = Extract<
  JournalRequest,
  { step: (typeof JournalStep)['open' | 'acknowledge' | 'stop' | 'drop'] }
>;

export function isJournalEntry(request: JournalRequest): request is JournalEntry {
  return request.step <= JournalStep.drop;
}

/** A `ShardMark`, and the end of the shard's journal at the same instant. */
const pointShard = {
  shard: u16,
  revision: u53,
  time: u53,
  recordDigest: digest,
  records: u53,
  bytes: u53,
  position: u53,
  /** Of the last bytes before the position. After a loss of committed writes, other bytes can reach the same position. */
  checksum: u32,
};

const journalState = withDivisions(
  struct({
    ...pointShard,
    isOpen: bool,
    archiver: u53,
    /** The first position that can be read. */
    floor: u53,
    /** The move that has frozen this copy, or 0 if it serves. */
    frozenBy: u53,
  }),
);
export type JournalState = ValueOf<typeof journalState>;

/** The result of `survey`, `pause` and `confirm`. */
export const journalReport = struct({
  configNumber: u53,
  /** The latest time to which the cluster can be restored, or 0. For `confirm`, only acknowledgements count. */
  archivedAt: u53,
  /** The moves that this group has yet to activate. */
  imports: list(struct({ shard: u16, moveId: u53 }), limits.shardCountMax),
  /** The serving and frozen shards. */
  shards: list(journalState, limits.shardCountMax),
});
export type JournalReport = ValueOf<typeof journalReport>;

/** The result of `read`, with one item for each range. `absent`: the replica does not serve the shard, or is behind. */
export const journalPieces = list(
  variants('kind', enumeration(['found', 'absent', 'lost']), {
    found: { bytes: copied(bytes32(journalLimits.readBytes)) },
    absent: {},
    lost: {},
  }),
  limits.shardCountMax,
);
export type JournalPiece = ValueOf<typeof journalPieces>[number];

const sha256 = text16(64);

/** The first block of the file of a restore point, after its format. */
export const pointHeader = message(
  struct({
    /** The name of the file. */
    id: text16(backupLimits.idLength),
    /** Empty in the first point of a backup. */
    previousSha256: sha256,
    authSha256: sha256,
    /** The encoded users and roles, if they differ from those of the previous point. Empty if there are none. */
    auth: optional(text32(limits.clientFrameBytes)),
    /** Indexed by shard number. The file has the journal of each between `from` and `position`. */
    shards: checked(
      list(struct({ ...pointShard, from: u53 }), limits.shardCountMax),
      (shards) =>
        shards.some(({ shard, from, position }, at) => shard !== at || from > position) &&
        'its list of shards is invalid',
    ),
  }),
);
export type PointHeader = ValueOf<typeof pointHeader>;
