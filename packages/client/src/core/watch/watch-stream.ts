import { Fifo } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import {
  eventWeight,
  FilterKind,
  Op,
  type ShardEvent,
  type WatchFilter,
  type WatchPosition,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import { prefixRange, taggedPrefix } from '../operations/range.ts';
import type { ShardId } from '../routing/routes.ts';
import { type CursorFault, CursorLog, type CursorScope, decodeCursor } from './cursor.ts';
import { cursorExpired, FeedCommands, type FeedRequest, historyLost } from './feed-commands.ts';
import { Poller, type PollerOwner } from './poller.ts';

/** No new poll is sent while the consumer has this much left to take. */
const BUFFER_BYTES = 1_048_576;
/** Feeds are renewed after half to all of this time, so that watches that started together spread out. */
const RENEW_MS = 300_000;
const RENEW_RETRY_MS = 30_000;

export interface WatchStreamOptions {
  readonly filter: WatchFilter;
  /** Resumes after this cursor. By default the watch starts now. */
  readonly cursor?: string | undefined;
  /** Applies to the start. A watch that has started retries indefinitely. */
  readonly timeoutMs?: number | undefined;
}

/** Byte fields are views of the reply frame: copy them to retain them. */
export interface StreamEvent extends ShardEvent {
  readonly shard: number;
  /** Returns the cursor that covers this event and all that were taken before it. */
  readonly cursor: () => string;
}

/** A split is buffered in order with the events, because the cursor must fork only after those of the whole shard. */
type Buffered = { readonly position: WatchPosition } & (
  | { readonly event: ShardEvent }
  | { readonly halves: readonly WatchPosition[] }
);

const cursorFailures: { readonly [fault in CursorFault]: ClientFailure } = {
  malformed: failure(
    'invalid',
    'the cursor is incomplete or was altered: pass it exactly as a watch returned it',
  ),
  'other-filter': failure(
    'invalid',
    'the cursor belongs to another key or prefix: watch that one, or omit the cursor',
  ),
  'other-cluster': cursorExpired('the cursor belongs to another cluster'),
};

/**
 * A watch on a key or prefix. It registers a feed in each shard, keeps the feeds renewed, and buffers events until the
 * consumer takes them. Polling begins with the first call of {@link take}.
 */
export class WatchStream implements PollerOwner {
  /** Set once the watch has started: every later change will be delivered. */
  startCursor: string | undefined;
  /** Why the watch ended. Events received before a failure of the cluster can still be taken. */
  failure: ClientFailure | undefined;
  readonly #core: ClientCore;
  readonly #options: WatchStreamOptions;
  readonly #onChange: () => void;
  readonly #buffer = new Fifo<Buffered>();
  #bufferedBytes = 0;
  #commands: FeedCommands | undefined;
  #renewTimer: TimerId | undefined;
  #started: { readonly poller: Poller; readonly cursors: CursorLog } | undefined;

  /** `onChange` is called when the watch has started or ended, and after each response. It may call any method. */
  constructor(core: ClientCore, options: WatchStreamOptions, onChange: () => void) {
    this.#core = core;
    this.#options = options;
    this.#onChange = onChange;
  }

  /** Every change before this monotonic time has been received. Negative infinity until all shards have responded. */
  get confirmedAtMs(): number {
    return this.#started?.poller.confirmedAtMs ?? Number.NEGATIVE_INFINITY;
  }

  get wantsEvents(): boolean {
    return this.#bufferedBytes < BUFFER_BYTES;
  }

  start(): void {
    const core = this.#core;
    core.watches.add(this);
    core.whenRouted(core.deadlineMs(this.#options.timeoutMs), (reason) => {
      if (this.failure !== undefined) return;
      if (reason !== undefined) {
        this.onFailure(reason);
        return;
      }
      const { cursor } = this.#options;
      if (cursor === undefined) this.#open();
      else this.#resume(cursor);
    });
  }

  /** Returns the next event. On undefined, check `failure`, then wait for `onChange`. */
  take(): StreamEvent | undefined {
    if (this.#started === undefined) return undefined;
    const { poller, cursors } = this.#started;
    let next = this.#buffer.shift();
    for (; next !== undefined && 'halves' in next; next = this.#buffer.shift())
      cursors.fork(next.position, next.halves);
    if (next !== undefined) this.#bufferedBytes -= eventWeight(next.event);
    poller.wake();
    if (next === undefined) return undefined;
    cursors.advance(next.position);
    return { ...next.event, shard: next.position.shard, cursor: cursors.current() };
  }

  /** Ends the watch and discards its buffered events. Its feeds remain, so that its cursors can be resumed. */
  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    this.#buffer.takeAll();
    this.#bufferedBytes = 0;
    this.onFailure(failure(code, message, 'not-applied', {}, cause));
  }

  onEvents({ shard, depth }: WatchPosition, events: readonly ShardEvent[]): void {
    for (const event of events) {
      this.#buffer.push({ position: { shard, depth, revision: event.revision }, event });
      this.#bufferedBytes += eventWeight(event);
    }
  }

  onSplit({ shard, depth, revision }: WatchPosition): readonly WatchPosition[] {
    const { routes, ports } = this.#core;
    const key = shardKeyOf(this.#options.filter);
    const halves = routes
      .children({ shard, depth })
      .filter((half) => key === undefined || routes.holds(half, key, ports.hasher))
      .map((half) => ({ ...half, revision }));
    this.#buffer.push({ position: { shard, depth, revision }, halves });
    return halves;
  }

  onResponse(): void {
    this.#onChange();
  }

  onFailure(reason: ClientFailure): void {
    if (this.failure !== undefined) return;
    // A feed that may have been opened changes no data, and expires.
    this.failure = { ...reason, outcome: 'not-applied' };
    this.#core.watches.delete(this);
    if (this.#renewTimer !== undefined) this.#core.ports.timers.clear(this.#renewTimer);
    this.#commands?.giveUp('aborted', 'the watch has ended');
    this.#started?.poller.stop();
    this.#onChange();
  }

  get #scope(): CursorScope {
    const { ports, clusterId } = this.#core;
    return { hasher: ports.hasher, clusterId, filter: this.#options.filter };
  }

  #open(): void {
    this.#send(Op.openFeed, ({ failure: reason, revisions }, shards) => {
      if (reason !== undefined) this.onFailure(reason);
      else
        this.#begin(
          shards.map(({ shard, depth }) => ({ shard, depth, revision: revisions.get(shard) as number })),
        );
    });
  }

  #resume(cursor: string): void {
    const positions = decodeCursor(this.#scope, cursor);
    if (typeof positions === 'string') {
      this.onFailure(cursorFailures[positions]);
      return;
    }
    this.#send(Op.renewFeed, ({ failure: reason, revisions: floors }) => {
      const behind = positions.find(({ shard, revision }) => revision < (floors.get(shard) ?? 0));
      if (reason !== undefined) this.onFailure(reason);
      else if (behind !== undefined) this.onFailure(historyLost(behind.shard));
      else this.#begin(positions);
    });
  }

  #begin(positions: readonly WatchPosition[]): void {
    const cursors = new CursorLog(this.#scope, positions);
    this.#started = { cursors, poller: new Poller(this.#core, this.#options.filter, positions, this) };
    this.startCursor = cursors.current()();
    this.#scheduleRenewal(RENEW_MS);
    this.#onChange();
  }

  /** A failed renewal does not end the watch: if a feed is lost, the next poll reports it. */
  #scheduleRenewal(withinMs: number): void {
    const { timers, random } = this.#core.ports;
    this.#renewTimer = timers.set(withinMs - random.below(withinMs / 2), () => {
      this.#send(Op.renewFeed, ({ failure: reason }) => {
        this.#scheduleRenewal(reason === undefined ? RENEW_MS : RENEW_RETRY_MS);
      });
    });
  }

  #send(op: FeedRequest['op'], done: (all: FeedCommands, shards: readonly ShardId[]) => void): void {
    const { filter, timeoutMs = this.#core.settings.timeoutMs } = this.#options;
    const shards = this.#core.routes.shards(this.#core.ports.hasher, shardKeyOf(filter));
    this.#commands = new FeedCommands(this.#core, { op, filter, shards, timeoutMs }, (all) => {
      this.#commands = undefined;
      if (this.failure !== undefined) return;
      if (all.hasSplit && all.failure === undefined) this.#send(op, done);
      else done(all, shards);
    });
    this.#commands.start();
  }
}

/** A key whose shard holds every matching key, if there is one. */
function shardKeyOf({ kind, key }: WatchFilter): Uint8Array | undefined {
  return kind === FilterKind.key ? key : taggedPrefix(prefixRange(key));
}
