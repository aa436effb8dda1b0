import { limits, type MoveProgress, moveStates } from '@flotilla/wire';
import {
  enumeration,
  type Layout,
  list,
  message,
  optional,
  struct,
  text32,
  truncated,
  u16,
  u32,
  u53,
  type ValueOf,
} from '@flotilla/wire/layout';

const PROBLEM_LENGTH_MAX = 300;
/** Enough for one open move per shard plus the recently ended ones. */
const MOVES_MAX = 2 * limits.shardCountMax;

const move: Layout<MoveProgress> = struct({
  moveId: u53,
  shard: u16,
  source: u32,
  target: u32,
  state: enumeration(moveStates, 'waiting'),
  bytes: u53,
  totalBytes: u53,
  bytesPerSecond: u53,
  ageMs: u53,
  etaMs: optional(u53),
  pauseMs: optional(u53),
  problem: truncated(text32(4 * PROBLEM_LENGTH_MAX), (text) =>
    text.slice(0, PROBLEM_LENGTH_MAX).toWellFormed(),
  ),
});

/** A store's open and recently ended moves. It is binary, because they can exceed the element limit of control values. */
export const movesReport = message(
  struct({
    /** The groups that the store leads. */
    leads: list(u32, limits.groupsMax + 1),
    moves: truncated(list(move, MOVES_MAX), (moves) => moves.slice(0, MOVES_MAX)),
  }),
);
export type MovesReport = ValueOf<typeof movesReport>;
