import type { StoreId } from '@flotilla/base';
import {
  type ClusterConfig,
  MOVES_PER_PAGE,
  type MoveIntent,
  MovePhase,
  type MoveProgress,
  type MoveState,
  type MovesPage,
} from '@flotilla/wire';
import type { MovesReport } from './moves-report.ts';

export interface MovesSurvey {
  readonly config: ClusterConfig;
  readonly reports: ReadonlyMap<StoreId, MovesReport>;
  /** Include recently ended moves. */
  readonly all: boolean;
}

/**
 * Lists the cluster's moves. The config determines which are open, paused or cancelling; the drivers' reports
 * supply their progress.
 */
export function listMoves({ config, reports, all }: MovesSurvey): readonly MoveProgress[] {
  const reported = newest(reports);
  const leads = new Set([...reports.values()].flatMap((report) => report.leads));
  const moves: MoveProgress[] = [];
  for (const [shard, { owner, intent }] of config.shards.entries()) {
    if (intent === undefined) continue;
    const name = nameOf({ moveId: intent.moveId, shard });
    const report = reported.get(name);
    reported.delete(name);
    const isOpen = report !== undefined && !hasEnded(report);
    moves.push(isOpen ? withRequestedState(report, intent) : unreported(shard, owner, intent, leads));
  }
  for (const report of reported.values()) {
    // A driver may have a newer config than this one. Any other move that is missing from the config has
    // ended, though its driver may not know yet, so a client that waits for the result must poll again.
    if (all || (!hasEnded(report) && report.moveId > config.number)) moves.push(report);
  }
  return moves.sort((left, right) => left.moveId - right.moveId || left.shard - right.shard);
}

/** Returns one page of {@link listMoves}. `after` is the previous page's cursor; empty for the first page. */
export function makeMovesPage({ after, ...parts }: MovesSurvey & { readonly after: string }): MovesPage {
  return page(parts.config.number, listMoves(parts), after);
}

function nameOf({ moveId, shard }: { readonly moveId: number; readonly shard: number }): string {
  return `${moveId}.${shard}`;
}

function hasEnded({ state }: MoveProgress): boolean {
  return state === 'done' || state === 'cancelled';
}

/**
 * Returns the latest progress of each move. After a leader change two stores may report the same move. The more
 * advanced report wins.
 */
function newest(reports: ReadonlyMap<StoreId, MovesReport>): Map<string, MoveProgress> {
  const reported = new Map<string, MoveProgress>();
  const rank = (move: MoveProgress): number => ranks.indexOf(move.state);
  for (const { moves } of reports.values()) {
    for (const move of moves) {
      const other = reported.get(nameOf(move));
      const isNewer =
        other === undefined ||
        rank(move) > rank(other) ||
        (rank(move) === rank(other) && move.bytes > other.bytes);
      if (isNewer) reported.set(nameOf(move), move);
    }
  }
  return reported;
}

/** States in ascending precedence. A move that any store reports as open has not ended. */
const ranks: readonly MoveState[] = [
  'cancelled',
  'done',
  'waiting',
  'paused',
  'cancelling',
  'copying',
  'catching-up',
  'cutting-over',
  'serving',
];

/** Shows a requested pause or cancellation immediately, unless the move is past its freeze. */
function withRequestedState(report: MoveProgress, intent: MoveIntent): MoveProgress {
  const isPastFreeze = report.state === 'cutting-over' || report.state === 'serving';
  const order = requestedState(intent);
  return isPastFreeze || order === undefined ? report : { ...report, state: order };
}

function requestedState({ phase, paused }: MoveIntent): 'cancelling' | 'paused' | undefined {
  if (phase === MovePhase.cancelling) return 'cancelling';
  return paused ? 'paused' : undefined;
}

/** Describes a move that no driver reported, from the config alone. */
function unreported(
  shard: number,
  source: number,
  intent: MoveIntent,
  leads: ReadonlySet<number>,
): MoveProgress {
  const { moveId, target } = intent;
  const gids = source === 0 ? [target] : [source, target];
  const missing = gids.filter((gid) => !leads.has(gid)).map((gid) => `group ${gid} has no leader`);
  const order = requestedState(intent);
  const idle = order === 'paused' ? '' : `the leader of group ${target} has not started it yet`;
  return {
    moveId,
    shard,
    source,
    target,
    state: order ?? 'waiting',
    bytes: 0,
    totalBytes: 0,
    bytesPerSecond: 0,
    etaMs: undefined,
    pauseMs: undefined,
    ageMs: 0,
    problem: missing.length === 0 ? idle : missing.join(', and '),
  };
}

/**
 * Returns one page of moves. The cursor names the previous page's last move, so moves that start or end do not shift
 * pages.
 */
function page(configNumber: number, moves: readonly MoveProgress[], after: string): MovesPage {
  const [moveId = 0, shard = 0] = after.split('.').map(Number);
  const rest =
    after === ''
      ? moves
      : moves.filter((move) => move.moveId > moveId || (move.moveId === moveId && move.shard > shard));
  const shown = rest.slice(0, MOVES_PER_PAGE);
  const last = shown.at(-1);
  return {
    configNumber,
    moves: shown,
    next: last !== undefined && shown.length < rest.length ? nameOf(last) : '',
  };
}
