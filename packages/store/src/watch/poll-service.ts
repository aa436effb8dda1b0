import { DecodeError, Reader, type Writer } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import {
  BatchStatus,
  type Confirmation,
  decodeFilter,
  FrameKind,
  Op,
  POLL_WAIT_MS,
  type Poll,
  readPoll,
  writeBatchStatus,
  writeBatchWait,
} from '@flotilla/wire';
import { checkPoll } from '../auth/check-requests.ts';
import { mayWatch } from '../auth/rules.ts';
import type { FeatureContext } from '../node/context.ts';
import { type DataReplica, isDataReplica } from '../node/data-replicas.ts';
import type { MemoryLimit } from '../node/memory-bound.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { ClientConnection } from '../rpc/client-connection.ts';
import type { ColdReads } from '../tiering/cold-reads.ts';
import type { FeedBudget } from './feed-budget.ts';
import { FeedEviction } from './feed-eviction.ts';
import { GroupPolls } from './group-polls.ts';
import { isHeartbeat, OpenPoll, pollBytes } from './open-poll.ts';
import { type PollOwner, PollRead, pollReplied } from './poll-read.ts';
import { stampFeedCommands } from './stamp-feeds.ts';

/** The last part of the memory for open polls is for heartbeats, without which the polls that were admitted would end too. */
const HEARTBEAT_SHARE = 1 / 16;
const OVERLOADED_RETRY_MS = 1_000;
/**
 * A client with more unread bytes must ask again for further events, so that they do not gather in this store. A relay reports
 * what it has delivered in steps of half of this.
 */
const UNREAD_BYTES_MAX = 131_072;

export interface PollServiceOptions extends FeatureContext {
  readonly logTime: () => number;
  readonly coldReads: ColdReads;
  readonly feedBudget: FeedBudget;
}

export interface WatchStats {
  /** Polls that have not been answered. */
  readonly polls: number;
  readonly eventsSent: number;
  /** Polls rejected because of the memory limit. */
  readonly pollsRefused: number;
  /** In the groups that this store leads. */
  readonly feeds: number;
  readonly historyBytes: number;
}

/** The standing polls of one connection. */
interface StandingPolls {
  readonly byRequest: Map<number, OpenPoll>;
  /** The requests that no longer wait, and have yet to be answered. */
  readonly answering: Set<number>;
  lastRequest: number;
}

/**
 * Serves the polls of watches. A poll with nothing to report waits here, without waking its group, until an entry
 * changes its feed. A poll that stays open then waits again. The store keeps nothing for a watch between polls.
 */
export class PollService implements PollOwner {
  readonly coldReads: ColdReads;
  readonly #options: PollServiceOptions;
  readonly #groups = new Map<Replica, GroupPolls<OpenPoll>>();
  readonly #standing = new Map<ClientConnection, StandingPolls>();
  readonly #bytesByUser = new Map<number, number>();
  readonly #release: PeriodicTask;
  readonly #eviction: FeedEviction;
  /** On all open polls, by {@link pollBytes}. */
  readonly #limit: MemoryLimit;
  #mustRecheck = false;
  #openPolls = 0;
  #openBytes = 0;
  #eventsSent = 0;
  #pollsRefused = 0;

  constructor(options: PollServiceOptions) {
    this.coldReads = options.coldReads;
    this.#options = options;
    this.#limit = options.memory.limit('polls', () => this.#openBytes);
    this.#release = new PeriodicTask(options.now, POLL_WAIT_MS);
    this.#eviction = new FeedEviction(options.now, options.logTime);
    const { clients } = options;
    clients.serve(FrameKind.poll, (connection, body) => this.#onPoll(connection, body));
    clients.serve(FrameKind.pollCancel, (connection, body) => this.#onCancel(connection, body));
    clients.onClosed((connection) => this.#onClosed(connection));
  }

  storeStats(): { readonly watches: WatchStats } {
    let [feeds, historyBytes] = [0, 0];
    for (const replica of this.#options.host.replicas()) {
      if (!replica.isLeader || !isDataReplica(replica)) continue;
      const { usage } = replica.machine.polls;
      feeds += usage.feeds;
      historyBytes += usage.historyBytes;
    }
    const counts = { polls: this.#openPolls, eventsSent: this.#eventsSent, pollsRefused: this.#pollsRefused };
    return { watches: { ...counts, feeds, historyBytes } };
  }

  /** Adds the client's user to the feed commands of a batch, and an unused feed wherever a new one needs a place. */
  stamp({ access }: ClientConnection, replica: DataReplica, entry: Uint8Array): Uint8Array {
    const { polls } = replica.machine;
    const owner = access.userId;
    const mayReplace = polls.policy !== undefined && this.#options.feedBudget.mayReplace(replica);
    return stampFeedCommands(entry, ({ op, shard, value }) => {
      const filter = op === Op.openFeed && mayReplace ? decodeFilter(value) : undefined;
      const full = filter && polls.full(shard, filter, owner);
      return { owner, victim: full === undefined ? 0 : this.#eviction.choose(this.#groupOf(replica), full) };
    });
  }

  /** Handles a poll frame. Throws `DecodeError` if it is malformed. */
  #onPoll(connection: ClientConnection, body: Uint8Array): void {
    const poll = readPoll(new Reader(body));
    if (this.#standing.get(connection)?.byRequest.has(poll.request) === true)
      throw new DecodeError(`request ${poll.request} is already open`, { request: poll.request });
    const replica = this.#admit(connection, poll, pollBytes(body, poll));
    if (replica === undefined) return;
    const open = new OpenPoll(connection, this.#groupOf(replica), body, poll, this.#options.now());
    this.#count(open, 1);
    open.group.opened(open);
    if (open.isStanding) {
      const standing = this.#standing.get(connection) ?? {
        byRequest: new Map(),
        answering: new Set(),
        lastRequest: 0,
      };
      standing.byRequest.set(open.request, open);
      standing.lastRequest = open.request;
      this.#standing.set(connection, standing);
    }
    if (!poll.mayWait || this.#hasNews(open, poll)) {
      this.#answer(open);
      return;
    }
    connection.vouch();
    open.group.startWaiting(open);
  }

  /** Whether a new poll must be answered at once. */
  #hasNews({ group, userId, subscription }: OpenPoll, poll: Poll): boolean {
    const { polls } = group.replica.machine;
    if (polls.isIdle(poll, userId)) return false;
    for (const position of subscription === undefined ? [] : poll.positions)
      if (!polls.isIdle({ ...poll, positions: [position] }, userId))
        subscription?.markChanged(position.shard);
    return true;
  }

  /** Handles a frame that cancels a standing poll. A poll that no longer waits gets its last reply. */
  #onCancel(connection: ClientConnection, body: Uint8Array): void {
    const open = this.#standing.get(connection)?.byRequest.get(new Reader(body).u32());
    if (open === undefined) return;
    open.isCancelled = true;
    if (!open.group.stopWaiting(open)) return;
    writeBatchStatus(connection.replies, open.request, BatchStatus.expired);
    pollReplied(connection);
    this.ended(open, 0);
  }

  #onClosed(connection: ClientConnection): void {
    for (const open of this.#standing.get(connection)?.byRequest.values() ?? []) {
      if (open.group.stopWaiting(open)) this.ended(open, 0);
    }
    this.#standing.delete(connection);
  }

  /** Called after each entry. The polls that it concerns are answered in the same turn. */
  applied(replica: Replica): void {
    if (!isDataReplica(replica)) return;
    const { polls } = replica.machine;
    const group = replica.isLeader && polls.hasFeeds ? this.#groupOf(replica) : this.#groups.get(replica);
    if (group === undefined) return;
    for (const [name, shards] of polls.changes) {
      for (const { subscription } of group.answeringFor(name))
        for (const shard of shards) subscription?.markChanged(shard);
      for (const open of group.waitingFor(name)) {
        const { subscription } = open;
        if (subscription !== undefined) for (const shard of shards) subscription.markChanged(shard);
        if (subscription?.hasChanges ?? (!open.ignoresEvents || !polls.isIdle(open.decode(), open.userId)))
          this.#answer(open);
      }
    }
  }

  /**
   * Ends the waits of replicas that no longer lead, and periodically all but the standing ones. Ending them together takes
   * one confirmation of leadership per group, however many watches there are, and lets the group quiesce in between.
   */
  tick(): void {
    const { now, clients } = this.#options;
    const isDue = this.#release.takeIfDue();
    for (const [replica, group] of this.#groups) {
      if (!this.isLed(group)) {
        this.#groups.delete(replica);
        for (const open of group.allWaiting()) {
          if (group.stopWaiting(open)) new PollRead(this, open, now()).refused({ kind: 'not-leader' });
        }
      } else if (isDue) {
        for (const open of [...group.timed, ...this.#denied(group)]) {
          if (group.stopWaiting(open)) this.#answer(open);
        }
        group.forgetUnused(now());
        if (group.isEmpty && !group.replica.machine.polls.hasFeeds) this.#groups.delete(replica);
      } else continue;
      clients.flush();
    }
    this.#mustRecheck = false;
    // A late heartbeat would add to the age of every mirror.
    if (this.#groups.size > 0) this.#options.host.tickAfter(POLL_WAIT_MS - this.#release.elapsedMs);
  }

  isLed({ replica, term }: GroupPolls<OpenPoll>): boolean {
    const isRunning =
      replica.broken === undefined && this.#options.host.replica(replica.group.gid) === replica;
    return isRunning && replica.isLeader && replica.raft.term === term;
  }

  #denied(group: GroupPolls<OpenPoll>): readonly OpenPoll[] {
    if (!this.#mustRecheck) return [];
    return group
      .allWaiting()
      .filter((open) => !mayWatch(open.connection.access.rights, open.decode().filter));
  }

  /** Checks the waiting polls at the next tick, so that a watch learns at once that its permission was revoked. */
  recheck(): void {
    this.#mustRecheck = true;
    this.#release.makeDue();
    this.#options.host.tickAfter();
  }

  writeNotLeader(out: Writer, request: number, replica: Replica): void {
    this.#options.clients.writeNotLeader(out, request, replica);
  }

  confirmation(connection: ClientConnection): Confirmation {
    const standing = this.#standing.get(connection);
    return { lastRequest: standing?.lastRequest ?? 0, excepted: [...(standing?.answering ?? [])] };
  }

  mayStayOpen({ connection, isCancelled }: OpenPoll): boolean {
    return !isCancelled && connection.waitingBytes <= UNREAD_BYTES_MAX;
  }

  staysOpen(open: OpenPoll, events: number): void {
    const { connection, group, request } = open;
    if (!connection.isOpen) {
      this.ended(open, events);
      return;
    }
    this.#eventsSent += events;
    this.#standing.get(connection)?.answering.delete(request);
    connection.vouch();
    group.startWaiting(open);
  }

  ended(open: OpenPoll, events: number): void {
    this.#count(open, -1);
    this.#eventsSent += events;
    open.group.ended(open, this.#options.now());
    const standing = this.#standing.get(open.connection);
    if (!open.isStanding || standing === undefined) return;
    standing.byRequest.delete(open.request);
    standing.answering.delete(open.request);
  }

  #count({ userId, bytes }: OpenPoll, sign: 1 | -1): void {
    this.#openPolls += sign;
    this.#openBytes += sign * bytes;
    const userBytes = (this.#bytesByUser.get(userId) ?? 0) + sign * bytes;
    if (userBytes === 0) this.#bytesByUser.delete(userId);
    else this.#bytesByUser.set(userId, userBytes);
  }

  #groupOf(replica: DataReplica): GroupPolls<OpenPoll> {
    let group = this.#groups.get(replica);
    if (group === undefined) {
      group = new GroupPolls<OpenPoll>(replica, this.#options.now());
      this.#groups.set(replica, group);
    }
    return group;
  }

  #answer(open: OpenPoll): void {
    const { group, connection } = open;
    group.startAnswering(open);
    if (!connection.isOpen) {
      this.ended(open, 0);
      return;
    }
    if (open.isStanding) this.#standing.get(connection)?.answering.add(open.request);
    this.#options.host.read(group.replica, new PollRead(this, open, this.#options.now()));
  }

  /**
   * Whether there is memory for another open poll. A user may hold no more than remains free, so that there is room
   * for the next.
   */
  #hasRoom({ access }: ClientConnection, poll: Poll, bytes: number): boolean {
    if (isHeartbeat(poll)) return this.#openBytes + bytes <= this.#options.memory.shares.polls;
    const free = this.#limit.bytes - this.#openBytes - bytes;
    const held = access.userId === 0 ? 0 : (this.#bytesByUser.get(access.userId) ?? 0);
    return held <= free - HEARTBEAT_SHARE * this.#limit.bytes;
  }

  /** Returns the poll's replica, or rejects the poll. */
  #admit(connection: ClientConnection, poll: Poll, bytes: number): DataReplica | undefined {
    const { replies } = connection;
    const replica = this.#options.host.replica(poll.gid);
    if (!isDataReplica(replica) || replica.broken !== undefined) {
      writeBatchStatus(replies, poll.request, BatchStatus.noGroup);
    } else if (!replica.isLeader) {
      this.writeNotLeader(replies, poll.request, replica);
    } else if (!this.#hasRoom(connection, poll, bytes)) {
      this.#pollsRefused++;
      const why = 'this store has too many open watches';
      writeBatchWait(replies, poll.request, BatchStatus.overloaded, OVERLOADED_RETRY_MS, why);
    } else if (checkPoll(connection.access, poll, replies)) {
      return replica;
    }
    pollReplied(connection);
    return undefined;
  }
}
