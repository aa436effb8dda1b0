import { Reader } from '@flotilla/base';
import { feedName } from '@flotilla/kv';
import { type Poll, readPoll } from '@flotilla/wire';
import type { ClientConnection } from '../rpc/client-connection.ts';
import type { GroupPolls } from './group-polls.ts';

/** Estimates the memory of an open poll with this body. */
export function pollBytes(body: Uint8Array, { filter }: Poll): number {
  return 640 + filter.key.length + body.length;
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
  }

  decode(): Poll {
    return readPoll(new Reader(this.#body));
  }
}
