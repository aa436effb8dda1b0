import { CONTROLLER_GID, CorruptionError, FlotillaError, InvariantError, prefixEnd } from '@flotilla/base';
import { storedConfig } from '@flotilla/controller';
import { type StoredReplica, storedReplicas } from '@flotilla/host';
import { ShardState, type StoredShard, storedShards } from '@flotilla/kv';
import type { StateView } from '@flotilla/ports';
import type { StoppedState } from '@flotilla/storage';

interface ShardReport {
  readonly shard: number;
  readonly state: keyof typeof ShardState;
  readonly epoch: number;
  readonly revision: number;
  readonly records: number;
  /** Total size of keys and values. */
  readonly bytes: number;
  readonly sessions: number;
}

/**
 * A summary of one state generation. A group has several while receiving a snapshot or deleting old state.
 */
export interface ReplicaReport {
  readonly gid: number;
  readonly incarnation: number;
  readonly generation: number;
  readonly appliedIndex: number | undefined;
  readonly appliedTerm: number | undefined;
  readonly members: readonly {
    readonly raftId: number;
    readonly storeId: string;
    readonly isVoter: boolean;
  }[];
  /** The newest config number; controller group only. */
  readonly configNumber: number | undefined;
  readonly shards: readonly ShardReport[];
  readonly damage: readonly string[];
}

const stateNames = Object.keys(ShardState) as (keyof typeof ShardState)[];

/**
 * Yields each replica before reading the next. Throws `CorruptionError` if corruption hides further groups.
 */
export function* replicaReports(stopped: StoppedState, gid?: number): Generator<ReplicaReport> {
  let corruptValues = 0;
  const state = stopped.view(() => corruptValues++);
  for (const replica of storedReplicas(state, gid)) {
    const damage: string[] = replica.broken === undefined ? [] : [replica.broken];
    const content = contentOf(replica, state, damage);
    // Report a count instead of one identical line per value.
    if (corruptValues > 0) damage.push(`values that are unreadable or fail their checksum: ${corruptValues}`);
    corruptValues = 0;
    const { group, generation, meta } = replica;
    yield {
      ...group,
      generation,
      appliedIndex: meta?.appliedIndex,
      appliedTerm: meta?.appliedTerm,
      members: (meta?.members ?? []).map(({ raftId, storeId }) => ({
        raftId,
        storeId,
        isVoter: meta?.confState.voters.includes(raftId) === true,
      })),
      ...content,
      damage,
    };
  }
  if (corruptValues > 0)
    throw new CorruptionError('the state of other groups cannot be read: its pages are corrupt');
}

function contentOf(
  { group, meta, machine }: StoredReplica,
  state: StateView,
  damage: string[],
): Pick<ReplicaReport, 'configNumber' | 'shards'> {
  try {
    if (group.gid === CONTROLLER_GID) {
      // Checksums are verified on read, so read everything.
      state.scan(machine, prefixEnd(machine), () => true);
      return { configNumber: storedConfig(state, machine)?.number, shards: [] };
    }
    const shards = storedShards(state, machine);
    const torn = shards.filter(({ isWhole }) => !isWhole).map(({ shard }) => shard);
    // Old state is deleted in key order, replica record first and shard counters last, so a mismatch is
    // expected without that record.
    if (torn.length > 0 && meta !== undefined) {
      damage.push(
        `records or sessions were lost; the counters of these shards do not match their data: ${torn.join(', ')}`,
      );
    }
    return { configNumber: undefined, shards: shards.map(shardReport) };
  } catch (error) {
    // Data from a newer version, or a valid value under the wrong key.
    if (!(error instanceof FlotillaError || error instanceof InvariantError)) throw error;
    damage.push(error.message);
    return { configNumber: undefined, shards: [] };
  }
}

function shardReport({
  shard,
  state,
  epoch,
  revision,
  recordCount,
  recordBytes,
  rowCount,
}: StoredShard): ShardReport {
  const name = stateNames.find((each) => ShardState[each] === state) ?? 'absent';
  return {
    shard,
    state: name,
    epoch,
    revision,
    records: recordCount,
    bytes: recordBytes,
    sessions: rowCount,
  };
}
