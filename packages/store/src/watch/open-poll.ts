import { Reader } from '@flotilla/base';
import { feedName } from '@flotilla/kv';
import { type Poll, readPoll } from '@flotilla/wire';
import type { ClientConnection } from '../rpc/client-connection.ts';
import type { GroupPolls } from './group-polls.ts';
import { SUBSCRIPTION_BYTES, Subscription } from './subscription.ts';

/** Estimates the memory of an open poll with this body. */
export function pollBytes(body: Uint8Array, { filter, staysOpen }: Poll): number {
  const bytes = 640 + filter.key.length + body.length;
  return staysOpen === true ? bytes + SUBSCRIPTION_BYTES + filter.key.length : bytes;
}

export function isHeartbeat({ isStanding, positions }: Poll): boolean {
  return isStanding === true && positions.length === 0;
}

/** A poll that a store has accepted. It stays encoded while it waits, which takes a fifth of the memory. */
export class OpenPoll {
  readonly connection: ClientConnection;
  readonly group: GroupPolls<OpenPoll>;
  readonly arrivedAt: number;
  readonly userId: number;
  readonly request: number;
  /** The name of its feeds. That of a heartbeat is empty, which no feed's is. */
  readonly name: string;
  /** Whether the poll waits without a time limit. False for a heartbeat. */
  readonly isStanding: boolean;
  readonly ignoresEvents: boolean;
  readonly bytes: number;
  /** Defined if the poll stays open after a reply. */
  readonly subscription: Subscription | undefined;
  /** Whether the client has cancelled the poll while it was being answered. */
  isCancelled = false;
  readonly #body: Uint8Array;

  constructor(
    connection: ClientConnection,
    group: GroupPolls<OpenPoll>,
    body: Uint8Array,
    poll: Poll,
    nowMs: number,
  ) {
    this.connection = connection;
    this.group = group;
    this.arrivedAt = nowMs;
    this.userId = connection.access.userId;
    this.request = poll.request;
    this.name = isHeartbeat(poll) ? '' : feedName(poll.filter);
    this.isStanding = poll.isStanding === true && !isHeartbeat(poll);
    this.ignoresEvents = this.isStanding && poll.bytesMax === 0;
    this.bytes = pollBytes(body, poll);
    this.#body = new Uint8Array(body);
    this.subscription = poll.staysOpen === true ? new Subscription(this.#body, poll) : undefined;
  }

  decode(): Poll {
    return readPoll(new Reader(this.#body));
  }
}
