import { type GroupName, type Message, MessageKind, type StoreId, Writer } from '@flotilla/base';
import { type Failpoints, Lane, noFailpoints, type PeerLinks } from '@flotilla/ports';
import {
  FrameKind,
  type GroupHeartbeat,
  type HeartbeatAck,
  limits,
  raftMessageBytes,
  writeHeartbeatAcks,
  writeHeartbeats,
  writeRaftMessage,
} from '@flotilla/wire';
import type { Rounds } from '../read/lease.ts';

/** The messages of one turn for one store. */
interface PeerOut {
  readonly to: StoreId;
  readonly normal: Writer;
  readonly urgent: Writer;
  heartbeats: GroupHeartbeat[];
  acks: HeartbeatAck[];
}

/**
 * Splits the items into frames. One turn can exceed the limit, for example with a tick and a read in every
 * group.
 */
function pages<T>(items: readonly T[], itemsMax: number): (readonly T[])[] {
  if (items.length <= itemsMax) return [items];
  const found: (readonly T[])[] = [];
  for (let at = 0; at < items.length; at += itemsMax) found.push(items.slice(at, at + itemsMax));
  return found;
}

/**
 * Batches the consensus traffic of a turn into one frame of each kind per store. A frame that the link
 * rejects is dropped, and Raft retries.
 */
export class Outbox {
  readonly #links: PeerLinks;
  readonly #rounds: Rounds;
  readonly #frameBytes: number;
  readonly #now: () => number;
  readonly #failpoints: Failpoints;
  /** Reused for each frame of heartbeats or heartbeat responses. */
  readonly #heartbeats = new Writer();
  readonly #peers = new Map<StoreId, PeerOut>();

  constructor(
    links: PeerLinks,
    rounds: Rounds,
    frameBytes: number,
    now: () => number,
    failpoints: Failpoints = noFailpoints,
  ) {
    this.#links = links;
    this.#rounds = rounds;
    this.#frameBytes = frameBytes;
    this.#now = now;
    this.#failpoints = failpoints;
  }

  add(to: StoreId, group: GroupName, message: Message): void {
    const peer = this.#peer(to);
    const isUrgent = message.kind !== MessageKind.app && message.kind !== MessageKind.appResp;
    const out = isUrgent ? peer.urgent : peer.normal;
    const isFull = out.length > 0 && out.length + raftMessageBytes(message) > this.#frameBytes;
    if (isFull || (out.length > 0 && this.#failpoints.take('raft-frame-of-one')))
      this.#send(to, out, isUrgent);
    writeRaftMessage(out, group, message);
  }

  addHeartbeat(to: StoreId, beat: GroupHeartbeat): void {
    this.#peer(to).heartbeats.push(beat);
  }

  addAck(to: StoreId, ack: HeartbeatAck): void {
    this.#peer(to).acks.push(ack);
  }

  /**
   * Sends all batches. Their heartbeats share one round, whose timestamp is read before the first is encoded.
   */
  flush(): void {
    let round = 0;
    const groupsMax =
      this.#peers.size > 0 && this.#failpoints.take('beat-frame-of-one') ? 1 : limits.groupsMax;
    for (const peer of this.#peers.values()) {
      const { to } = peer;
      if (peer.heartbeats.length > 0) {
        if (round === 0) round = this.#rounds.open(this.#now());
        for (const heartbeats of pages(peer.heartbeats, groupsMax)) {
          writeHeartbeats(this.#heartbeats, round, heartbeats);
          this.#send(to, this.#heartbeats, true, FrameKind.beat);
        }
        peer.heartbeats = [];
      }
      if (peer.acks.length > 0) {
        for (const acks of pages(peer.acks, groupsMax)) {
          writeHeartbeatAcks(this.#heartbeats, acks);
          this.#send(to, this.#heartbeats, true, FrameKind.beatAck);
        }
        peer.acks = [];
      }
      if (peer.urgent.length > 0) this.#send(to, peer.urgent, true);
      if (peer.normal.length > 0) this.#send(to, peer.normal, false);
    }
  }

  drop(to: StoreId): void {
    this.#peers.delete(to);
  }

  #send(to: StoreId, out: Writer, isUrgent: boolean, kind: FrameKind = FrameKind.raft): void {
    const body = out.bytes.subarray(0, out.length);
    this.#links.send(to, Lane.consensus, kind, body, isUrgent ? 'urgent' : 'normal');
    out.reset();
  }

  #peer(to: StoreId): PeerOut {
    let peer = this.#peers.get(to);
    if (peer === undefined) {
      peer = { to, normal: new Writer(4096), urgent: new Writer(512), heartbeats: [], acks: [] };
      this.#peers.set(to, peer);
    }
    return peer;
  }
}
