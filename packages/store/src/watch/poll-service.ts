import { Reader, type Writer } from '@flotilla/base';
import type { Host, Replica } from '@flotilla/host';
import { feedName } from '@flotilla/kv';
import {
  BatchStatus,
  POLL_WAIT_MS,
  type Poll,
  readPoll,
  writeBatchStatus,
  writeBatchWait,
} from '@flotilla/wire';
import { checkPoll } from '../auth/check-requests.ts';
import { type DataReplica, isDataReplica } from '../node/data-replicas.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { ClientConnection } from '../rpc/client-connection.ts';
import { type OpenPoll, type PollOwner, PollRead, pollReplied } from './poll-read.ts';

/** Limit on the memory of all open polls, by {@link pollBytes}. */
const OPEN_BYTES_MAX = 134_217_728;
const OVERLOADED_RETRY_MS = 1_000;

export interface PollServiceOptions {
  readonly host: Host;
  readonly now: () => number;
  readonly writeNotLeader: PollOwner['writeNotLeader'];
  /** Sends the replies that were written outside a turn. */
  readonly flush: () => void;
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

/** The waiting polls of one group, by feed name. */
interface Waiting {
  /** The term in which the replica accepted them as the leader. */
  readonly term: number;
  readonly byFeed: Map<string, OpenPoll[]>;
}

/** Estimates the memory of an open poll. */
function pollBytes({ filter, positions }: Poll): number {
  return 512 + 3 * filter.key.length + 64 * positions.length;
}

/**
 * Serves the polls of watches. A poll with nothing to report waits here, without waking its group, until an entry
 * changes its feed. The store keeps nothing for a watch between polls.
 */
export class PollService implements PollOwner {
  readonly #options: PollServiceOptions;
  readonly #waiting = new Map<Replica, Waiting>();
  readonly #release: PeriodicTask;
  #openPolls = 0;
  #openBytes = 0;
  #eventsSent = 0;
  #pollsRefused = 0;

  constructor(options: PollServiceOptions) {
    this.#options = options;
    this.#release = new PeriodicTask(options.now, POLL_WAIT_MS);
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

  /** Handles a poll frame. Throws `DecodeError` if it is malformed. */
  onPoll(connection: ClientConnection, body: Uint8Array): void {
    const poll = readPoll(new Reader(body));
    const replica = this.#admit(connection, poll);
    if (replica === undefined) return;
    this.#openPolls++;
    this.#openBytes += pollBytes(poll);
    const open = { poll, connection, replica, arrivedAt: this.#options.now() };
    if (!poll.mayWait || !replica.machine.polls.isIdle(poll)) {
      this.#answer(open);
      return;
    }
    connection.vouch();
    const waiting: Waiting = this.#waiting.get(replica) ?? { term: replica.raft.term, byFeed: new Map() };
    this.#waiting.set(replica, waiting);
    const name = feedName(poll.filter);
    const polls = waiting.byFeed.get(name) ?? [];
    polls.push(open);
    waiting.byFeed.set(name, polls);
  }

  /** Called after each entry. The polls that it concerns are answered in the same turn. */
  applied(replica: Replica): void {
    const byFeed = this.#waiting.get(replica)?.byFeed;
    if (byFeed === undefined || !isDataReplica(replica)) return;
    for (const name of replica.machine.changedFeeds) {
      const polls = byFeed.get(name);
      if (polls === undefined) continue;
      byFeed.delete(name);
      for (const open of polls) this.#answer(open);
    }
  }

  /**
   * Ends the waits of replicas that no longer lead, and periodically all waits. Ending them together takes one
   * confirmation of leadership per group, however many watches there are, and lets the group quiesce in between.
   */
  tick(): void {
    const { host, now, flush } = this.#options;
    const isDue = this.#release.takeIfDue();
    for (const [replica, { term, byFeed }] of this.#waiting) {
      const isRunning = replica.broken === undefined && host.replica(replica.group.gid) === replica;
      const isLeader = isRunning && replica.isLeader && replica.raft.term === term;
      if (isLeader && !isDue) continue;
      this.#waiting.delete(replica);
      for (const open of [...byFeed.values()].flat()) {
        if (!open.connection.isOpen) this.ended(open, 0);
        else if (isLeader) this.#answer(open);
        else new PollRead(this, open, now()).refused({ kind: 'not-leader' });
      }
      flush();
    }
  }

  /** Ends all waits at the next tick, so that a watch learns at once that its permission was revoked. */
  recheck(): void {
    this.#release.makeDue();
  }

  writeNotLeader(out: Writer, request: number, replica: Replica): void {
    this.#options.writeNotLeader(out, request, replica);
  }

  ended({ poll }: OpenPoll, events: number): void {
    this.#openPolls--;
    this.#openBytes -= pollBytes(poll);
    this.#eventsSent += events;
  }

  #answer(open: OpenPoll): void {
    this.#options.host.read(open.replica, new PollRead(this, open, this.#options.now()));
  }

  /** Returns the poll's replica, or rejects the poll. */
  #admit(connection: ClientConnection, poll: Poll): DataReplica | undefined {
    const { replies } = connection;
    const replica = this.#options.host.replica(poll.gid);
    if (!isDataReplica(replica) || replica.broken !== undefined) {
      writeBatchStatus(replies, poll.request, BatchStatus.noGroup);
    } else if (!replica.isLeader) {
      this.writeNotLeader(replies, poll.request, replica);
    } else if (this.#openBytes + pollBytes(poll) > OPEN_BYTES_MAX) {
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
