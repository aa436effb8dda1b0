import { plural } from '@flotilla/base';
import {
  type ClusterEvent,
  type ClusterOverview,
  type ConfigSummary,
  type LoadColumn,
  loadBands,
  type MembershipChanges,
  type MoveProgress,
} from '@flotilla/wire';
import { electionText } from './elections.ts';
import { isOpen } from './move-tracker.ts';
import { Recent } from './recent.ts';
import { HISTORY_MS } from './recorded-columns.ts';
import { trafficBetween } from './traffic.ts';

/** Derives events and load history from successive cluster overviews. */

const EVENTS_MAX = 200;
/** Limits backfilled elections so that they do not evict config events. */
const MISSED_MAX = 80;
/** Matches the interval at which stores measure load. */
const COLUMN_MS = 5_000;
/** Tolerates timer jitter, so that a column does not slip to the next poll. */
const EARLY_MS = 250;
const COLUMNS_MAX = HISTORY_MS / COLUMN_MS;

export class Timeline {
  readonly events: Recent<ClusterEvent> = new Recent(EVENTS_MAX);
  readonly loads: Recent<LoadColumn> = new Recent(COLUMNS_MAX);
  #last: ClusterOverview | undefined;
  /** The overview from which the last load column was made. */
  #sampled: ClusterOverview | undefined;
  #joining: readonly number[] = [];
  /** Finished moves that were already reported. */
  #ended: ReadonlySet<string> = new Set();

  /** The newest config recorded. */
  configNumber = 0;
  /** Time of the last overview. */
  seenMs = 0;
  #missed: readonly ClusterEvent[] = [];

  /** Backfills events from the time when no browser was connected. */
  resume(missed: readonly ClusterEvent[]): void {
    this.#missed = missed.slice(-MISSED_MAX);
    // A comparison with the last overview would date all changes since then to the present.
    this.#last = undefined;
    this.#joining = [];
  }

  /** Backfills a column from the time when no browser was connected. */
  resumeLoad(recorded: LoadColumn): void {
    if (recorded.atMs - (this.loads.last?.atMs ?? 0) < COLUMN_MS) return;
    this.loads.push(recorded);
    this.#sampled = undefined;
  }

  /** Records an overview. The first one is only a baseline. */
  record(atMs: number, next: ClusterOverview): void {
    this.recordConfigs([]);
    this.seenMs = atMs;
    const last = this.#last;
    this.#last = next;
    const endedNow = next.moves.filter((move) => !isOpen(move));
    if (last !== undefined) {
      this.#health(atMs, last, next);
      this.#elections(atMs, last, next);
      for (const move of endedNow) {
        if (!this.#ended.has(nameOf(move))) this.events.push({ atMs, kind: 'move', what: moveText(move) });
      }
    }
    this.#ended = new Set(endedNow.map(nameOf));
    this.#load(atMs, next);
  }

  /** Records the end of each join. Its config only says that the last move is done. */
  recordJoins(
    atMs: number,
    { owners }: ClusterOverview,
    { joining }: Pick<MembershipChanges, 'joining'>,
  ): void {
    for (const gid of this.#joining.filter((each) => !joining.includes(each))) {
      const shards = plural(owners.filter((owner) => owner === gid).length, 'shard');
      this.events.push({
        atMs,
        kind: 'config',
        what: `the join of group ${gid} has ended: it has ${shards}`,
      });
    }
    this.#joining = joining;
  }

  /**
   * Records config changes in order. Configs that complete a move are skipped, since the move has its own
   * event.
   */
  recordConfigs(summaries: readonly ConfigSummary[]): void {
    const found = [...this.#missed];
    this.#missed = [];
    for (const { number, cause, atMs } of summaries) {
      if (number <= this.configNumber) continue;
      this.configNumber = number;
      if (!cause.startsWith('done')) found.push({ atMs, kind: 'config', what: `config ${number}: ${cause}` });
    }
    for (const event of found.sort((one, other) => one.atMs - other.atMs)) this.events.push(event);
  }

  #health(atMs: number, last: ClusterOverview, { status }: ClusterOverview): void {
    if (status.health === last.status.health) return;
    this.events.push({ atMs, kind: 'health', what: status.headline.replace(/\.$/, '') });
  }

  #elections(atMs: number, last: ClusterOverview, { status }: ClusterOverview): void {
    const before = new Map(last.status.groups.map((group) => [group.gid, group]));
    for (const { gid, leader, term } of status.groups) {
      const group = before.get(gid);
      if (leader === '' || (group?.leader === leader && group.term === term)) continue;
      const what = electionText(leader, gid, term);
      // The backfill may already include it.
      const isRecorded = this.events.since(0).some((event) => event.what === what);
      if (!isRecorded) this.events.push({ atMs, kind: 'election', what });
    }
  }

  #load(atMs: number, overview: ClusterOverview): void {
    const sinceMs = atMs - (this.loads.last?.atMs ?? 0);
    // Negative if the clock was set back.
    if (sinceMs >= 0 && sinceMs < COLUMN_MS - EARLY_MS) {
      this.#sampled ??= overview;
      return;
    }
    const { ranges, operations } = overview;
    const bands = loadBands(ranges?.map(({ shard }) => operations[shard] ?? 0) ?? operations);
    this.loads.push({ atMs, bands, traffic: trafficBetween(this.#sampled, overview) });
    this.#sampled = overview;
  }
}

function nameOf({ moveId, shard }: MoveProgress): string {
  return `${moveId}.${shard}`;
}

function moveText({ shard, source, target, state, pauseMs }: MoveProgress): string {
  if (state === 'cancelled') return `shard ${shard} stays: its move to group ${target} was cancelled`;
  const from = source === 0 ? '' : ` from group ${source}`;
  const pause = pauseMs === undefined || source === 0 ? '' : `; writes paused ${Math.round(pauseMs)} ms`;
  return `shard ${shard} moved${from} to group ${target}${pause}`;
}
