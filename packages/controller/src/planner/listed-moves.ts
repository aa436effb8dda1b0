import { DecodeError, Reader, Writer } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { type ClusterConfig, clusterFormat, features, limits } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import type { PlannedMove } from './intents.ts';
import { planUnassigned } from './planner.ts';
import { planPools } from './pools.ts';

/**
 * The moves that the controller's leader has planned (docs/internals/placement.md). Apply only checks them, so the planner can change
 * without a new format.
 *
 *   per move: shard u16 · group u32
 */

const MOVE_BYTES = 6;

/** The new group of each shard that moves. */
export type Destinations = ReadonlyMap<number, number>;

/** Whether a join and a leave make the moves that they list. Otherwise all groups of a pool get equal numbers of shards. */
export function hasListedMoves(config: ClusterConfig): boolean {
  return supports(clusterFormat(config), config.origins === undefined ? 'listedHashMoves' : 'listedMoves');
}

export function encodeMoves(destinations: Destinations): Uint8Array {
  const out = new Writer(destinations.size * MOVE_BYTES);
  for (const [shard, gid] of destinations) {
    out.u16(shard);
    out.u32(gid);
  }
  return out.finish();
}

/** Reads the field `moves` of a command. Entries of older formats ignore it, as they were released. */
export function readMoves(value: ControlValue, format: number): { readonly moves?: Uint8Array } {
  if (value === undefined || !supports(format, 'listedMoves')) return {};
  if (!(value instanceof Uint8Array)) throw new DecodeError('command.moves is not a list of moves');
  if (value.length % MOVE_BYTES !== 0 || value.length > limits.shardCountMax * MOVE_BYTES)
    throw new DecodeError(`invalid list of moves: ${value.length} bytes`);
  return { moves: value };
}

export function formatOfMoves({ moves }: { readonly moves?: Uint8Array }): number | undefined {
  return moves && features.listedMoves;
}

/** Omits the moves that a change of the config has made invalid since they were planned. */
export function validMoves(config: ClusterConfig, moves: Uint8Array): readonly PlannedMove[] {
  const destinations = new Map<number, number>();
  for (const from = new Reader(moves); from.remaining > 0;) destinations.set(from.u16(), from.u32());
  return planPools(config, ({ shards, groups }, numbers) =>
    shards.flatMap(({ owner, home, isPinned }, shard) => {
      const to = destinations.get(numbers[shard] as number) ?? home;
      const isValid = to !== home && groups.includes(to) && !(isPinned && groups.includes(home));
      return isValid ? { shard, from: owner, to } : [];
    }),
  );
}

/** Assigns the shards whose home is not a live group of their pool, such as one that a split has just created. */
export function planRemainder(config: ClusterConfig): readonly PlannedMove[] {
  return planPools(config, (input) =>
    planUnassigned(
      input,
      input.shards.flatMap(({ home }, shard) => (input.groups.includes(home) ? [] : shard)),
    ),
  );
}
