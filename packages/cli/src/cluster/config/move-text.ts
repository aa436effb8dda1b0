import { formatBytes, formatDuration, plural } from '@flotilla/base';
import type { MovePlan, MoveProgress } from '@flotilla/client';
import { barText } from '../../framework/text/progress.ts';
import { alignedLines, tableLines, width } from '../../framework/text/table.ts';
import type { WorkState } from '../../framework/text/wait-progress.ts';
import { rangesText } from './text.ts';

/** Renders planned and active shard moves. */

export interface ShownMove extends Omit<MoveProgress, 'state'> {
  /** `ended` if the move has finished with an unknown result. */
  readonly state: MoveProgress['state'] | 'ended';
}

const endedStates: readonly string[] = ['done', 'cancelled', 'ended'];
const idleStates: readonly string[] = ['waiting', 'paused'];
const servedStates: readonly string[] = ['serving', 'done'];

export function hasEnded({ state }: ShownMove): boolean {
  return endedStates.includes(state);
}

function isIdle({ state }: ShownMove): boolean {
  return idleStates.includes(state);
}

/** Formats a move ID as commands accept it: `17/4`. */
export function moveName({ moveId, shard }: ShownMove): string {
  return `${moveId}/${shard}`;
}

function groupsText(source: number, target: number): string {
  return `${source === 0 ? 'new' : source} -> ${target}`;
}

/** Stays below 100 % until the target serves the shard, since writes may outpace the copy. */
function shareOf(move: ShownMove): number | undefined {
  if (servedStates.includes(move.state)) return 1;
  if (move.totalBytes === 0) return undefined;
  return Math.min(0.99, move.bytes / move.totalBytes);
}

function percentText(move: ShownMove): string {
  const share = shareOf(move);
  return share === undefined || hasEnded(move) ? '' : `${Math.floor(share * 100)} %`;
}

function rateText(bytesPerSecond: number): string {
  return bytesPerSecond > 0 ? `${formatBytes(Math.round(bytesPerSecond))}/s` : '';
}

function pauseText(ms: number): string {
  return ms < 1000 ? `${ms} ms` : formatDuration(ms);
}

/** The remaining time or, after the cutover, the measured write pause. */
function timesText(move: ShownMove): string {
  if (move.pauseMs !== undefined) return `writes paused ${pauseText(move.pauseMs)}`;
  return hasEnded(move) || move.etaMs === undefined ? '' : `${formatDuration(move.etaMs)} left`;
}

/** Why the move is stalled. */
function problemText({ problem }: ShownMove): string {
  return problem.replace(/\p{Cc}/gu, ' ');
}

function amountText(move: ShownMove): string {
  if (hasEnded(move)) return formatBytes(move.bytes);
  return move.totalBytes === 0 ? '' : `${formatBytes(move.bytes)} of ${formatBytes(move.totalBytes)}`;
}

/** One line per move and no header, for use with wc and cut. */
export function snapshotLines(moves: readonly ShownMove[]): string[] {
  return alignedLines(
    ['right', 'right', 'left', 'right', 'right', 'right', 'left'],
    moves.map((move) => [
      moveName(move),
      groupsText(move.source, move.target),
      move.state,
      percentText(move),
      amountText(move),
      hasEnded(move) ? '' : rateText(move.bytesPerSecond),
      [timesText(move), problemText(move)].filter((part) => part !== '').join('  '),
    ]),
  );
}

/** One row per source and target group. */
export function planLines(plan: MovePlan): string[] {
  const routes = new Map<string, { from: number; to: number; shards: number[]; bytes: number }>();
  for (const { shard, from, to, bytes } of plan.moves) {
    const name = `${from} ${to}`;
    const route = routes.getOrInsert(name, { from, to, shards: [], bytes: 0 });
    route.shards.push(shard);
    route.bytes += bytes;
  }
  const sorted = [...routes.values()].sort((left, right) => left.from - right.from || left.to - right.to);
  const table = tableLines(
    [
      { title: 'FROM', align: 'right' },
      { title: 'TO', align: 'right' },
      { title: 'COUNT', align: 'right' },
      { title: 'BYTES', align: 'right' },
      { title: 'SHARDS' },
    ],
    sorted.map(({ from, to, shards, bytes }) => [
      from === 0 ? '-' : String(from),
      String(to),
      String(shards.length),
      formatBytes(bytes),
      rangesText(shards.sort((left, right) => left - right)),
    ]),
  );
  const listed = plan.count > plan.moves.length ? ` (the first ${plan.moves.length} of them are listed)` : '';
  const whole = `${plural(plan.count, 'shard')}${listed}, ${formatBytes(plan.bytes)}`;
  return [...table, '', `${whole}, about ${formatDuration(plan.seconds * 1000)} on lightly loaded stores`];
}

function meanSize(moves: readonly ShownMove[]): number {
  const known = moves.filter(({ totalBytes }) => totalBytes > 0);
  return known.reduce((sum, { totalBytes }) => sum + totalBytes, 0) / Math.max(1, known.length);
}

/**
 * Returns the bytes that a move copies. The size of a waiting shard may be unknown, in which case the mean is
 * assumed.
 */
function sizeOf(move: ShownMove, meanBytes: number): number {
  return move.state !== 'waiting' || move.totalBytes > 0 ? move.totalBytes : meanBytes;
}

function countsText(moves: readonly ShownMove[]): string {
  const count = (...states: readonly string[]): number =>
    moves.filter(({ state }) => states.includes(state)).length;
  const running = moves.length - count(...endedStates, ...idleStates);
  const counts = [
    [count('done'), 'done'],
    [count('cancelled'), 'cancelled'],
    [count('ended'), 'ended (unknown)'],
    [running, 'in progress'],
    [count('waiting'), 'waiting'],
    [count('paused'), 'paused'],
  ] as const;
  const parts = counts.filter(([number]) => number > 0).map(([number, what]) => `${number} ${what}`);
  return parts.join(', ');
}

export function summaryLine(moves: readonly ShownMove[], elapsedMs: number): string {
  const open = moves.filter((move) => !hasEnded(move));
  const parts = [`${plural(moves.length, 'move')}: ${countsText(moves)}`];
  const rate = open.reduce((sum, { bytesPerSecond }) => sum + bytesPerSecond, 0);
  const meanBytes = meanSize(moves);
  const left = open.reduce((sum, move) => sum + Math.max(0, sizeOf(move, meanBytes) - move.bytes), 0);
  if (open.length === 0) parts.push(`took ${formatDuration(elapsedMs)}`);
  else if (rate > 0) parts.push(rateText(rate), `about ${formatDuration((left / rate) * 1000)} left`);
  return `${parts.join('; ')}${longestPauseText(moves)}`;
}

function longestPauseText(moves: readonly ShownMove[]): string {
  const pauses = moves.flatMap(({ pauseMs }) => (pauseMs === undefined ? [] : [pauseMs]));
  return pauses.length === 0 ? '' : `; longest write pause ${pauseText(Math.max(...pauses))}`;
}

/** The end of the summary of finished moves. */
export function outcomeText(moves: readonly ShownMove[]): string {
  const cancelled = moves.filter(({ state }) => state === 'cancelled').length;
  return `${cancelled === 0 ? '' : `; ${plural(cancelled, 'move')} cancelled`}${longestPauseText(moves)}`;
}

/** Returns the problem that delays the open moves. Queued moves wait for the others, so their problems come last. */
function obstacleOf(open: readonly ShownMove[]): string | undefined {
  const delayed = open.filter(({ problem }) => problem !== '');
  const move = delayed.find((each) => !isIdle(each)) ?? delayed[0];
  if (move !== undefined) return problemText(move);
  const paused = open.find(({ state }) => state === 'paused');
  return paused === undefined ? undefined : `moves are paused: see flotilla resume ${paused.moveId}`;
}

/** Adds up the moves that were not cancelled. A shard whose size is not reported yet counts as an average one. */
export function combinedProgress(all: readonly ShownMove[]): WorkState {
  const moves = all.filter(({ state }) => state !== 'cancelled');
  const open = moves.filter((move) => !hasEnded(move));
  const meanBytes = Math.max(1, meanSize(moves));
  const sum = (of: readonly ShownMove[], term: (move: ShownMove) => number): number =>
    of.reduce((total, move) => total + term(move), 0);
  const weight = (move: ShownMove): number => move.totalBytes || meanBytes;
  const left = sum(open, (move) => weight(move) * (1 - Math.min(0.99, shareOf(move) ?? 0)));
  return {
    done: moves.length - open.length,
    total: moves.length,
    share: 1 - left / Math.max(1, sum(moves, weight)),
    bytes: sum(moves, ({ bytes }) => bytes),
    obstacle: obstacleOf(open),
  };
}

const BAR_WIDTH_MAX = 30;
const BAR_WIDTH_MIN = 5;

function withBars(moves: readonly ShownMove[], columns: number): string[] {
  const left = alignedLines(
    ['right', 'right', 'left', 'right'],
    moves.map((move) => [
      moveName(move),
      groupsText(move.source, move.target),
      move.state,
      percentText(move),
    ]),
  );
  const right = alignedLines(
    ['right', 'left'],
    moves.map((move) => [hasEnded(move) ? '' : rateText(move.bytesPerSecond), timesText(move)]),
  );
  const widest = (lines: readonly string[]): number =>
    lines.reduce((most, line) => Math.max(most, width(line)), 0);
  const leftWidth = widest(left);
  const available = Math.min(BAR_WIDTH_MAX, columns - 1 - leftWidth - widest(right) - 6);
  return moves.map((move, at) => {
    const begin = (left[at] as string).padEnd(leftWidth);
    // The problem text may be long, so it goes last and does not affect the bar width.
    const problem = problemText(move);
    if (isIdle(move)) return [begin, problem].join('  ').trimEnd();
    const bar = hasEnded(move)
      ? ' '.repeat(Math.max(0, available) + 2)
      : barText(shareOf(move) ?? 0, available);
    const end = [right[at], problem].filter((part) => part !== '');
    return [begin, ...(available < BAR_WIDTH_MIN ? [] : [bar]), ...end].join('  ').trimEnd();
  });
}

export interface Screen {
  readonly columns: number;
  readonly rows: number;
}

/**
 * Renders the live view to fit the screen. If space is short, running moves come first, then idle moves with
 * a problem, then other idle moves. The remainder is summarized.
 */
export function liveLines(
  moves: readonly ShownMove[],
  elapsedMs: number,
  note: string,
  screen: Screen,
): string[] {
  // One line for the summary, one for the cursor below it.
  const available = Math.max(0, screen.rows - 2 - (note === '' ? 0 : 1));
  const lines: string[] = [];
  if (moves.length <= available) {
    lines.push(...withBars(moves, screen.columns));
  } else {
    const idle = moves.filter(isIdle);
    const open = [
      ...moves.filter((move) => !hasEnded(move) && !isIdle(move)),
      ...idle.filter(({ problem }) => problem !== ''),
      ...idle.filter(({ problem }) => problem === ''),
    ];
    const hidden = open.splice(Math.max(0, available - 1));
    lines.push(...withBars(open, screen.columns));
    if (hidden.length > 0 && available > 0) lines.push(`and ${countsText(hidden)}`);
  }
  lines.push(summaryLine(moves, elapsedMs));
  if (note !== '') lines.push(note);
  return lines.map((line) =>
    [...line]
      .slice(0, Math.max(0, screen.columns - 1))
      .join('')
      .trimEnd(),
  );
}
