import type { StoreId } from '@flotilla/base';
import type { Host, HostFigures } from '@flotilla/host';
import { isWaitingForUpgrade } from '@flotilla/host';
import type { GroupRate, LoadMeter } from './admin/load-meter.ts';
import type { MoveWatch } from './admin/move-watch.ts';
import type { Health } from './health.ts';
import type { IntegrityStats } from './integrity/stats.ts';
import type { MoveFigures } from './moves/move-figures.ts';
import type { Moves } from './moves/moves.ts';
import type { RpcService } from './rpc/service.ts';
import type { ServiceFigures } from './rpc/service-figures.ts';

/** Groups that are named one by one, the busiest first. */
const BUSIEST_MAX = 10;

/**
 * What a store counts, measures and sees of itself, for metrics, status and consoles. Everything about groups is a
 * sum or the worst of them: a store may hold thousands.
 */
export interface StoreFigures {
  readonly host: HostFigures;
  readonly service: ServiceFigures;
  readonly moves: MoveFigures;
  readonly integrity: Readonly<IntegrityStats>;
  /** Moves that stand still though nobody holds them back. */
  readonly stuckMoves: number;
  readonly writesThrottled: number;
  readonly configNumber: number;
  /** How far the clock is ahead of the median of all stores, ms. */
  readonly clockAheadMs: number;
  readonly connections: number;
  readonly inFlight: number;
  readonly replicas: number;
  readonly leaders: number;
  readonly leaderless: number;
  /** Those that do without heartbeats, since their group has nothing to do. */
  readonly quiesced: number;
  readonly quarantined: number;
  /** Groups that have work and get nothing done. */
  readonly stuck: number;
  /** Committed entries that wait to be applied, in the worst group. */
  readonly applyLag: number;
  /** Entries that followers lack, by their store: that of the worst group led here. */
  readonly lagOf: ReadonlyMap<StoreId, number>;
  /** Of those led here. */
  readonly busiest: readonly GroupRate[];
}

export interface FigureParts {
  readonly host: Host;
  readonly health: Health;
  readonly loads: LoadMeter;
  readonly watch: MoveWatch;
  readonly moves: Moves;
  readonly service: RpcService;
  readonly integrity: IntegrityStats;
  readonly configNumber: number;
  readonly clockAheadMs: number;
}

/** One walk over all replicas. */
export function makeFigures(parts: FigureParts): StoreFigures {
  const { host, health, loads, watch, moves, service, configNumber, clockAheadMs } = parts;
  const lagOf = new Map<StoreId, number>();
  let [leaders, leaderless, quiesced, stuck, applyLag] = [0, 0, 0, 0, 0];
  const unopened = [...host.unopened()];
  let quarantined = unopened.filter(({ why }) => !isWaitingForUpgrade(why)).length;
  let replicas = unopened.length;
  for (const replica of host.replicas()) {
    replicas++;
    if (replica.broken !== undefined) {
      if (!isWaitingForUpgrade(replica.broken)) quarantined++;
      continue;
    }
    const { raft, applied, isLeader } = replica;
    if (raft.leaderId === 0) leaderless++;
    if (replica.quiet.isQuiesced) quiesced++;
    if (health.stuckMs(replica) > 0) stuck++;
    applyLag = Math.max(applyLag, raft.commitIndex - applied.index);
    if (!isLeader) continue;
    leaders++;
    for (const { raftId, storeId } of replica.members) {
      if (raftId === replica.raftId) continue;
      const lag = raft.lastIndex - raft.matchOf(raftId);
      lagOf.set(storeId, Math.max(lag, lagOf.get(storeId) ?? 0));
    }
  }
  return {
    ...{ host: host.figures(), service: service.figures, moves: moves.figures },
    ...{ stuckMoves: watch.stuck().length, writesThrottled: moves.throttle.refused },
    ...{ configNumber, clockAheadMs, connections: service.connections, inFlight: service.inFlight },
    ...{ replicas, leaders, leaderless, quiesced, quarantined, stuck, applyLag, lagOf },
    integrity: parts.integrity,
    busiest: loads.busiest(BUSIEST_MAX),
  };
}
