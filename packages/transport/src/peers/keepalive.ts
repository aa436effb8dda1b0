import type { Clock, Failpoints, TimerId, Timers } from '@flotilla/ports';
import { FrameKind, writePing } from '@flotilla/wire';
import type { AddressBook } from './discovery/address-book.ts';
import type { Link } from './link.ts';
import type { PeerMeshTuning } from './tuning.ts';

/** One tick pings all links, so the addresses of many restarted stores are passed on over several ticks. */
const ADDRESS_CHANGES_PER_PING_MAX = 16;

/** Pings every link periodically and closes unresponsive ones. All links share one timer. */
export class Keepalive {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #tuning: PeerMeshTuning;
  readonly #failpoints: Failpoints;
  readonly #book: AddressBook;
  readonly #clusterId: () => string;
  #tick: TimerId | undefined;

  constructor(options: {
    readonly clock: Clock;
    readonly timers: Timers;
    readonly tuning: PeerMeshTuning;
    readonly failpoints: Failpoints;
    readonly book: AddressBook;
    readonly clusterId: () => string;
  }) {
    this.#clock = options.clock;
    this.#timers = options.timers;
    this.#tuning = options.tuning;
    this.#failpoints = options.failpoints;
    this.#book = options.book;
    this.#clusterId = options.clusterId;
  }

  /** On every tick, checks the links that `links` returns and then calls `after`. */
  start(links: () => Iterable<Link>, after: () => void): void {
    const { pingMs } = this.#tuning;
    const dueMs = this.#clock.monoMs() + pingMs;
    this.#tick = this.#timers.set(pingMs, () => {
      this.start(links, after);
      const lateMs = this.#clock.monoMs() - dueMs;
      for (const link of links()) this.#check(link, lateMs);
      after();
    });
  }

  stop(): void {
    if (this.#tick !== undefined) this.#timers.clear(this.#tick);
    this.#tick = undefined;
  }

  ping(link: Link): void {
    const since = this.#failpoints.take('book-told-whole') ? 0 : link.bookRevision;
    link.bookRevision = Math.min(this.#book.revision, link.bookRevision + ADDRESS_CHANGES_PER_PING_MAX);
    const addressBook = this.#book.changedSince(since, link.bookRevision);
    const ping = { sentMonoMs: this.#clock.monoMs(), clusterId: this.#clusterId(), addressBook };
    link.sendNow(FrameKind.ping, (out) => writePing(out, ping));
  }

  /** Pings the link and closes it unless data arrives within `probeMs`. */
  probe(link: Link): void {
    this.ping(link);
    link.expectWithin(this.#tuning.probeMs, 'no response to a probe while its store reconnects');
  }

  #check(link: Link, lateMs: number): void {
    const { pingMs, silentMs } = this.#tuning;
    link.checkPartialFrame();
    const nowMs = this.#clock.monoMs();
    // Do not count a stall of this process against the peer, whose data may still be unread.
    if (lateMs > pingMs) {
      link.lastReceivedAtMs = Math.min(nowMs, link.lastReceivedAtMs + lateMs);
      link.lastPongAtMs = Math.min(nowMs, link.lastPongAtMs + lateMs);
    }
    const isSilent = nowMs - link.lastReceivedAtMs >= silentMs;
    if (isSilent || this.#failpoints.take('link-closed')) link.abort(`silent for ${silentMs} ms`);
    else if (this.#failpoints.take('link-probed')) this.probe(link);
    else this.ping(link);
  }
}
