import { CONTROLLER_GID, CorruptionError, FlotillaError, InvariantError, prefixEnd } from '@flotilla/base';
import { storedConfig } from '@flotilla/controller';
import { type StoredReplica, storedReplicas } from '@flotilla/host';
import { ShardState, type StoredShard, storedShards } from '@flotilla/kv';
import type { StateView } from '@flotilla/ports';
import type { StoppedState } from '@flotilla/storage';

export interface ShardReport {
  readonly shard: number;
  readonly state: keyof typeof ShardState;
  readonly epoch: number;
  readonly revision: number;
  readonly records: number;
  /** Keys and values. */
  readonly bytes: number;
  readonly sessions: number;
}

/** What is stored of one replica, in numbers. A group has several while a snapshot comes in, or its remains go. */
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
  /** Of the controller group: number of the newest config. */
  readonly configNumber: number | undefined;
  readonly shards: readonly ShardReport[];
  readonly damage: readonly string[];
}

const stateNames = Object.keys(ShardState) as (keyof typeof ShardState)[];

/**
 * One group after the other, so that each can be told before the next is read. Throws `CorruptionError` where groups are
 * out of reach.
 */
export function* replicaReports(stopped: StoppedState, gid?: number): Generator<ReplicaReport> {
  let damaged = 0;
  const state = stopped.view(() => damaged++);
  for (const replica of storedReplicas(state, gid)) {
    const damage: string[] = replica.broken === undefined ? [] : [replica.broken];
    const content = contentOf(replica, state, damage);
    // One reason for each value would be a long list, and they all say the same.
    if (damaged > 0) damage.push(`values that do not fit their checksum, or cannot be read: ${damaged}`);
    damaged = 0;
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
  if (damaged > 0)
    throw new CorruptionError('the state of other groups cannot be read: its pages are damaged');
}

function contentOf(
  { group, meta, machine }: StoredReplica,
  state: StateView,
  damage: string[],
): Pick<ReplicaReport, 'configNumber' | 'shards'> {
  try {
    if (group.gid === CONTROLLER_GID) {
      // Only what is read is held against its checksum.
      state.scan(machine, prefixEnd(machine), () => true);
      return { configNumber: storedConfig(state, machine)?.number, shards: [] };
    }
    const shards = storedShards(state, machine);
    const torn = shards.filter(({ isWhole }) => !isWhole).map(({ shard }) => shard);
    // Remains go in the order of their keys: the replica's record first, what the shards count last.
    if (torn.length > 0 && meta !== undefined) {
      damage.push(
        `records or sessions were lost; what is stored is not what these shards count: ${torn.join(', ')}`,
      );
    }
    return { configNumber: undefined, shards: shards.map(shardReport) };
  } catch (error) {
    // Of a newer version, or sound bytes in the wrong place.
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
