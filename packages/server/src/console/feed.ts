import type { Clock, Socket, SocketHandler, TimerId, Timers } from '@flotilla/ports';
import type {
  ClusterEvent,
  ClusterOverview,
  ClusterView,
  ConfigSummary,
  LoadColumn,
  MembershipChanges,
  MoveProgress,
  TrafficHistory,
} from '@flotilla/wire';
import { isOpen, MoveTracker } from './move-tracker.ts';
import { recordedColumns } from './recorded-columns.ts';
import { Timeline } from './timeline.ts';

const PERIOD_MS = 1_000;
const SUBSCRIBERS_MAX = 32;
/** Maximum configs backfilled into the timeline. */
const CONFIGS_MAX = 100;
/** A slow browser skips views. Missed events are included in its next one. */
const BUFFERED_MAX = 1_048_576;
/** Combining the histories takes a few ms per store, so it is spread over turns of this length. */
const BACKFILL_TURN_MS = 2;

export interface FeedOptions {
  readonly storeId: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly overview: (done: (overview: ClusterOverview) => void) => void;
  readonly changes: () => MembershipChanges;
  /** Fetches config summaries starting at `from`; empty if the controller is unreachable. */
  readonly configs: (from: number, done: (summaries: readonly ConfigSummary[]) => void) => void;
  readonly traffic: (done: (histories: ReadonlyMap<string, TrafficHistory>) => void) => void;
  /** Limited to the history that this store retains. */
  readonly electionsSince: (ms: number) => readonly ClusterEvent[];
}

const MOVES_MAX = 200;

/** Returns active moves, running ones first. */
function activeMoves(moves: readonly MoveProgress[]): readonly MoveProgress[] {
  const open = moves.filter(isOpen);
  const waits = ({ state }: MoveProgress): number => Number(state === 'waiting');
  return open.sort((one, other) => waits(one) - waits(other)).slice(0, MOVES_MAX);
}

/** The page shows only the latest CPU time and load of each store. An hour of it would grow with the number of stores. */
function withLatestCpu(columns: readonly LoadColumn[]): readonly LoadColumn[] {
  return columns.map((column, at) =>
    column.traffic === undefined || at === columns.length - 1
      ? column
      : { ...column, traffic: { ...column.traffic, cpu: [] } },
  );
}

/** A connected browser. */
interface Subscriber {
  readonly socket: Socket;
  readonly isAllowed: () => boolean;
  /** Positions in the event and load histories as of the last view sent. */
  events: number;
  loads: number;
}

/**
 * Streams cluster views to browsers. All share one poll per second, which runs only while a browser is
 * connected. Incoming messages are ignored.
 */
export class ConsoleFeed {
  readonly #options: FeedOptions;
  readonly #timeline = new Timeline();
  readonly #moves = new MoveTracker();
  readonly #subscribers = new Set<Subscriber>();
  readonly #text = new TextEncoder();
  #timer: TimerId | undefined;
  #isPolling = false;
  #lacksTraffic = false;
  #isFetchingConfigs = false;

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  /** Returns undefined if too many browsers are connected. The socket is closed once `isAllowed` returns false. */
  accept(socket: Socket, isAllowed: () => boolean): SocketHandler | undefined {
    if (this.#subscribers.size >= SUBSCRIBERS_MAX) return undefined;
    const subscriber: Subscriber = { socket, isAllowed, events: 0, loads: 0 };
    return {
      onOpen: () => {
        this.#subscribers.add(subscriber);
        if (this.#timer !== undefined) return;
        this.#timeline.resume(this.#options.electionsSince(this.#timeline.seenMs));
        this.#lacksTraffic = true;
        this.#poll();
      },
      onMessage: () => {},
      onClose: () => void this.#subscribers.delete(subscriber),
    };
  }

  stop(): void {
    this.#subscribers.clear();
    if (this.#timer !== undefined) this.#options.timers.clear(this.#timer);
    this.#timer = undefined;
  }

  #poll(): void {
    const { timers, overview, traffic, clock } = this.#options;
    this.#timer = timers.set(PERIOD_MS, () => {
      this.#timer = undefined;
      if (this.#subscribers.size > 0) this.#poll();
    });
    // An unresponsive store can make a poll outlast the interval.
    if (this.#isPolling) return;
    this.#isPolling = true;
    const onOverview = (next: ClusterOverview): void => {
      this.#isPolling = false;
      this.#fetchConfigs(next.status.configNumber);
      this.#broadcast(next);
    };
    if (!this.#lacksTraffic) {
      overview(onOverview);
      return;
    }
    this.#lacksTraffic = false;
    const askedAtMs = clock.wallMs();
    traffic((histories) =>
      this.#backfill(recordedColumns(histories, askedAtMs), () => {
        if (this.#subscribers.size > 0) overview(onOverview);
        else this.#isPolling = false;
      }),
    );
  }

  #backfill(columns: Iterator<LoadColumn, void>, done: () => void): void {
    const { clock, timers } = this.#options;
    const endMs = clock.monoMs() + BACKFILL_TURN_MS;
    for (let next = columns.next(); !next.done; next = columns.next()) {
      this.#timeline.resumeLoad(next.value);
      if (clock.monoMs() < endMs) continue;
      timers.soon(() => this.#backfill(columns, done));
      return;
    }
    done();
  }

  /**
   * Fetches new configs for the timeline. Views do not wait for this: without a controller it takes so long that the
   * page would report this store.
   */
  #fetchConfigs(newest: number): void {
    const { configNumber: known } = this.#timeline;
    if (newest <= known || this.#isFetchingConfigs) return;
    this.#isFetchingConfigs = true;
    this.#options.configs(Math.max(known + 1, newest - CONFIGS_MAX), (summaries) => {
      this.#isFetchingConfigs = false;
      this.#timeline.recordConfigs(summaries);
    });
  }

  #broadcast(overview: ClusterOverview): void {
    const { storeId, clock } = this.#options;
    const atMs = clock.wallMs();
    this.#timeline.record(atMs, overview);
    const { events, loads } = this.#timeline;
    const progress = this.#moves.update(clock.monoMs(), overview);
    const changes = this.#options.changes();
    this.#timeline.recordJoins(atMs, overview, changes);
    const common = { ...overview, moves: activeMoves(overview.moves), progress, changes, atMs, storeId };
    for (const subscriber of this.#subscribers) {
      if (!subscriber.isAllowed()) {
        subscriber.socket.close('permission denied');
        continue;
      }
      if (subscriber.socket.bufferedBytes > BUFFERED_MAX) continue;
      const view: ClusterView = {
        ...common,
        events: events.since(subscriber.events),
        loads: withLatestCpu(loads.since(subscriber.loads)),
      };
      subscriber.events = events.count;
      subscriber.loads = loads.count;
      subscriber.socket.send(this.#text.encode(JSON.stringify(view)));
    }
  }
}
