import { Reader } from '@flotilla/base';
import { type Clock, Lane, type LineageConflict, type Random } from '@flotilla/ports';
import {
  FrameKind,
  type Hello,
  LINEAGE_CONFLICT,
  type Lineage,
  type LineagePosition,
  lineageRemedy,
  readLineagePosition,
  writeLineagePosition,
} from '@flotilla/wire';
import type { Rejection } from '../peers/handshake/hello.ts';
import type { Link } from '../peers/link.ts';
import type { PeerMap } from '../peers/peer.ts';
import type { RateLimitedLog } from '../peers/rate-limited-log.ts';
import { currentPosition, type DirectoryId, findDivergence, findPeer } from './history.ts';
import { LineageLedger, type LineageStorage } from './ledger.ts';

export interface GuardOptions {
  readonly self: DirectoryId;
  readonly storage: LineageStorage;
  readonly peers: PeerMap;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: RateLimitedLog;
}

/**
 * Denies links to stores that run on a rolled-back or cloned data directory. Linked stores announce their positions
 * to each other; in a handshake each side checks both histories against the other side's record.
 *
 * A conflict affects only the socket that showed it. Clones refuse the originals just as the originals refuse the
 * clones, so a refusal must never stop a store or close its other links.
 */
export class LineageGuard {
  readonly #self: DirectoryId;
  readonly #peers: PeerMap;
  readonly #log: RateLimitedLog;
  readonly #ledger: LineageLedger;
  readonly #announced = new WeakMap<Link, LineagePosition>();

  constructor({ self, storage, peers, clock, random, log }: GuardOptions) {
    this.#self = self;
    this.#peers = peers;
    this.#log = log;
    const onSaved = (error: Error | undefined): void => {
      if (error === undefined) this.#announceToAll();
      else log.logLimited('', 'warn', 'lineage-not-saved', { error });
    };
    this.#ledger = new LineageLedger({ storage, clock, random, onSaved });
    this.#ledger.beginStart();
  }

  /** What a handshake carries: all records, because any store may answer at the dialled address. */
  get lineage(): Lineage {
    return this.#ledger.lineage;
  }

  /** Why there must be no link to the sender. A sender that keeps no lineage passes. */
  validate(theirs: Hello): Rejection | undefined {
    if (theirs.lineage === undefined) return undefined;
    const local = this.#checkSelf(theirs, theirs.lineage);
    const remote = this.#checkPeer(theirs, theirs.lineage);
    const evidence = remote ?? local;
    if (evidence === undefined) return undefined;
    const { storeId, address } = theirs;
    // The records of a store that fails the check itself are no evidence against this one.
    const conflict: LineageConflict = { outdated: remote === undefined ? 'self' : 'peer', address, evidence };
    const peer = this.#peers.get(storeId);
    if (peer?.links.length === 0) peer.lineageConflict = conflict;
    const subject = conflict.outdated === 'self' ? 'this store' : `${storeId} at ${address}`;
    const message = `${subject} runs on a rolled-back or cloned data directory (${evidence}): ${lineageRemedy}`;
    if (conflict.outdated === 'self') {
      this.#log.logLimited(storeId, 'error', 'data-directory-outdated', { refusedBy: storeId, message });
    }
    return { code: LINEAGE_CONFLICT, message };
  }

  /**
   * Adjusts the rejection of a peer that has this store's identity. Two copies of one directory that meet cannot
   * tell which is the original. If peers hold records they decide, and the `second-run` refusal, which stops its
   * recipient, is not used.
   */
  reclassifyCopy(theirs: Hello, rejection: Rejection): Rejection {
    const peersDecide = theirs.lineage !== undefined && this.#ledger.lineage.peers.length > 0;
    return rejection.code === 'second-run' && peersDecide
      ? { ...rejection, code: 'directory-copy' }
      : rejection;
  }

  /** Sends this store's durable position, unless the link has carried it already. */
  announce(link: Link): void {
    if (link.lane !== Lane.consensus || link.hello?.lineage === undefined) return;
    const position = this.#ledger.prepareAnnouncement(link.hello);
    if (position === undefined) return;
    const last = this.#announced.get(link);
    if (last?.start === position.start && last.sequence === position.sequence) return;
    this.#announced.set(link, position);
    link.sendNow(FrameKind.lineagePosition, (out) => writeLineagePosition(out, position));
  }

  onAnnouncement(link: Link, body: Uint8Array): void {
    if (link.hello !== undefined) this.#ledger.record(link.hello, readLineagePosition(new Reader(body)));
  }

  tick(): void {
    this.#announceToAll();
    this.#ledger.flushIfDue();
  }

  /** Called when a link ends or this store stops: either side may return on another disk. */
  flush(): void {
    this.#announceToAll();
    this.#ledger.flush();
  }

  #announceToAll(): void {
    for (const link of this.#peers.links()) this.announce(link);
  }

  #checkSelf(peer: DirectoryId, theirs: Lineage): string | undefined {
    const recorded = findPeer(theirs, this.#self)?.recorded;
    if (recorded === undefined) return undefined;
    const { lineage } = this.#ledger;
    const divergence = findDivergence(lineage, peer, recorded);
    // The machine was resumed from a snapshot that includes memory. Ending the start keeps it from catching up.
    if (divergence !== undefined && recorded.nonce === currentPosition(lineage).nonce)
      this.#ledger.beginStart();
    return divergence;
  }

  #checkPeer(peer: DirectoryId, theirs: Lineage): string | undefined {
    const recorded = findPeer(this.#ledger.lineage, peer)?.recorded;
    // An announcement can overtake a handshake on another socket, so only the peer can check its current start.
    if (recorded === undefined || recorded.nonce === theirs.starts.at(-1)?.nonce) return undefined;
    return findDivergence(theirs, this.#self, recorded);
  }
}
