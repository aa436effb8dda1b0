import { assert, type StoreId } from '@flotilla/base';
import {
  type Clock,
  Lane,
  noFailpoints,
  type PeerHandler,
  type PeerIdentity,
  type PeerLinks,
  type PeerStatus,
  type Socket,
  type SocketHandler,
  type Urgency,
} from '@flotilla/ports';
import {
  type AddressEntry,
  FrameKind,
  type Hello,
  LINEAGE_CONFLICT,
  protocol,
  type Refusal,
  readHello,
  readPing,
  readPong,
  readRefusal,
  writePong,
} from '@flotilla/wire';
import { LineageGuard } from '../lineage/guard.ts';
import { Backoff } from './backoff.ts';
import { ClockEstimate } from './clock-estimate.ts';
import { Dialler, FATAL_PREFIX } from './dialler.ts';
import { PeerDirectory } from './discovery/directory.ts';
import { responseOfRefusal } from './discovery/discovery.ts';
import { DuplicateStoreDetector, duplicateStoreReason } from './handshake/duplicate-store.ts';
import { Handshaker } from './handshake/handshaker.ts';
import {
  DISCOVERY,
  type LocalIdentity,
  laneName,
  type Rejection,
  validateCertificate,
  validateHello,
} from './handshake/hello.ts';
import {
  checkDuplicateDial,
  checkProcessConflict,
  isAccidentalContact,
  type LinkConflict,
  requestsLink,
  validateDialledStore,
} from './handshake/link-arbitration.ts';
import { Keepalive } from './keepalive.ts';
import { Link, type LinkOwner } from './link.ts';
import type { PeerMeshOptions } from './options.ts';
import { laneStatus, PeerMap, type Slot } from './peer.ts';
import { RateLimitedLog } from './rate-limited-log.ts';
import { Traffic } from './traffic.ts';
import { type PeerMeshTuning, peerMeshTuning } from './tuning.ts';

/**
 * The peer mesh: all connections from one store to other stores. It is synchronous and uses only ports, so
 * the simulator runs the same code.
 *
 * There is one established link per peer and lane, and either side may dial. The dialler sends a hello; the
 * acceptor responds with a welcome and considers the link up. Two rules keep both ends consistent:
 *
 * 1. If hellos cross, the store with the lower ID refuses the incoming one as a duplicate, and the store with
 *    the higher ID drops its own dial and accepts. The dial of the lower ID always wins.
 * 2. A store sends a hello only for a lane without a link. Except under rule 1, a hello for an established
 *    lane therefore means that the old link is dead, and replaces it without waiting for the keepalive
 *    timeout. A different process, of any incarnation, is admitted only after the old one fails to respond to
 *    a ping.
 */
export class PeerMesh implements PeerLinks {
  /** Totals since the start, for status pages and tests. */
  readonly traffic: Traffic = new Traffic();
  readonly #options: PeerMeshOptions;
  readonly #tuning: PeerMeshTuning;
  readonly #clock: Clock;
  readonly #owner: LinkOwner;
  readonly #storeId: StoreId;
  readonly #run: number;
  readonly #log: RateLimitedLog;
  readonly #directory: PeerDirectory;
  readonly #dialler: Dialler;
  readonly #handshaker: Handshaker;
  readonly #keepalive: Keepalive;
  readonly #peers: PeerMap;
  readonly #duplicateDetector: DuplicateStoreDetector;
  readonly #guard: LineageGuard | undefined;
  /** Accepted connections that have not become peer links. */
  readonly #unauthenticated = new Set<Link>();
  #clusterId: string;
  #formats: readonly [number, number];
  #handler: PeerHandler | undefined;
  #state: 'new' | 'running' | 'stopped' = 'new';

  constructor(options: PeerMeshOptions) {
    this.#options = options;
    this.#storeId = options.identity.storeId;
    this.#run = options.random.fork('run').u32();
    this.#clock = options.clock;
    this.#tuning = peerMeshTuning(options.tuning);
    this.#owner = {
      clock: options.clock,
      timers: options.timers,
      hasher: options.hasher,
      compressor: options.compressor,
      tuning: this.#tuning,
      traffic: this.traffic,
      failpoints: options.failpoints ?? noFailpoints,
      opened: (link) => this.#opened(link),
      received: (link, kind, body) => this.#received(link, kind, body),
      closed: (link, reason) => this.#closed(link, reason),
    };
    this.#duplicateDetector = new DuplicateStoreDetector(options.clock, this.#tuning);
    this.#log = new RateLimitedLog(options.log, options.clock);
    this.#clusterId = options.clusterId;
    this.#formats = options.formats;
    this.#directory = new PeerDirectory(options, this.#tuning, {
      failpoints: this.#owner.failpoints,
      isRunning: () => this.#state === 'running',
      clusterId: () => this.#clusterId,
      clusterOf: (storeId) => this.clusterOf(storeId),
      hasLinks: (storeId) => (this.#peers.get(storeId)?.links.length ?? 0) > 0,
      dialSeed: (address) => this.#dialler.dialSeed(address),
      addressChanged: (storeId) => this.#dialler.addressChanged(storeId),
    });
    this.#handshaker = new Handshaker(
      () => this.#self(),
      () => this.#guard?.lineage,
      this.#directory.book,
      this.#log,
      this.traffic,
    );
    const { backoffMinMs, backoffMaxMs } = this.#tuning;
    const makeBackoff = (): Backoff => new Backoff(backoffMinMs, backoffMaxMs, options.random);
    this.#peers = new PeerMap(makeBackoff, () => options.clock.monoMs());
    this.#guard =
      options.lineage &&
      new LineageGuard({
        self: options.identity,
        storage: options.lineage,
        peers: this.#peers,
        clock: options.clock,
        random: options.random.fork('lineage'),
        log: this.#log,
      });
    this.#keepalive = new Keepalive({
      ...this.#owner,
      book: this.#directory.book,
      clusterId: () => this.#clusterId,
    });
    this.#dialler = new Dialler({
      owner: this.#owner,
      network: options.network,
      random: options.random,
      peers: this.#peers,
      directory: this.#directory,
      log: this.#log,
      isRunning: () => this.#state === 'running',
    });
  }

  // Lifecycle

  bind(handler: PeerHandler): void {
    assert(this.#handler === undefined, 'the peer mesh was bound twice');
    this.#handler = handler;
  }

  /** Begins to dial and to accept. */
  start(): void {
    assert(this.#state === 'new', 'the peer mesh was started twice');
    assert(this.#handler !== undefined, 'bind the peer mesh before it is started');
    assert(
      this.#directory.book.own.address !== '',
      'the peer mesh needs an advertised address before it is started',
    );
    this.#state = 'running';
    this.#directory.notifier.changed();
    this.#keepalive.start(
      () => this.#peers.links(),
      () => {
        this.#guard?.tick();
        this.#directory.tick();
      },
    );
    this.#directory.discovery.advance();
    for (const storeId of this.#directory.wanted) this.#dialler.advancePeer(storeId);
  }

  /**
   * Closes every link; the handler receives no further events. `at-once` discards unsent frames, for a
   * process that may exit before the next turn. Connected peers report `fatalError` as the reason for the
   * outage.
   */
  stop(how: 'in-order' | 'at-once' = 'in-order', fatalError?: string): void {
    if (how === 'in-order') this.#guard?.flush();
    this.#state = 'stopped';
    this.#keepalive.stop();
    this.#directory.stop();
    for (const link of [...this.#unauthenticated, ...this.#dialler.links()]) {
      if (fatalError !== undefined && link.phase === 'up') link.abortWithNotice(FATAL_PREFIX + fatalError);
      else if (how === 'at-once') link.abort('the store must stop');
      else link.close('the store is stopping');
    }
    for (const slot of this.#peers.slots()) this.#dialler.clearTimer(slot);
  }

  /**
   * Handles a socket accepted on `/peer`; returns undefined to refuse it. At the limit, the oldest
   * unauthenticated connection is evicted, so that idle connections cannot lock out stores, which send their
   * hello immediately.
   */
  acceptPeer(socket: Socket): SocketHandler | undefined {
    if (this.#state !== 'running') return undefined;
    const [oldest] = this.#unauthenticated;
    if (this.#unauthenticated.size >= this.#tuning.strangersMax)
      oldest?.abort('evicted by newer unauthenticated connections');
    const link = new Link(this.#owner, DISCOVERY, false);
    link.attach(socket);
    link.startHandshake();
    this.#unauthenticated.add(link);
    return link;
  }

  // Cluster and addresses

  get clusterId(): string {
    return this.#clusterId;
  }

  /**
   * Called once, when an uninitialized store bootstraps or joins a cluster. Closes links to other clusters.
   * The remaining peers receive the ID before any later frame, because an uninitialized peer may have joined
   * another cluster meanwhile.
   */
  setClusterId(clusterId: string): void {
    assert(this.#clusterId === '' || this.#clusterId === clusterId, 'a store never changes its cluster');
    this.#clusterId = clusterId;
    for (const link of this.#peers.links()) this.#checkCluster(link, link.clusterId);
    for (const link of this.#peers.links()) this.#keepalive.ping(link);
  }

  /** Closes the links to stores that do not support the format, and refuses such stores from now on. */
  requireFormat(format: number): void {
    this.#formats = [Math.max(format, this.#formats[0]), this.#formats[1]];
    for (const link of this.#peers.links()) this.#checkCluster(link, link.clusterId);
  }

  /** Returns the cluster ID that a peer reported: empty if it has none, undefined if it is not connected. */
  clusterOf(storeId: StoreId): string | undefined {
    return this.#peers.get(storeId)?.slots[Lane.consensus].link?.clusterId;
  }

  expectsCluster(): boolean {
    return this.#directory.expectsCluster();
  }

  /** Sets the advertised address, for example after `listen` has chosen a port. */
  setAddress(address: string): void {
    if (this.#directory.book.setOwnAddress(address)) this.#directory.notifier.changed();
  }

  addressBook(): readonly AddressEntry[] {
    return this.#directory.book.entries();
  }

  /** Every store in the address book but this one. */
  knownStores(): readonly StoreId[] {
    return this.#directory.knownStores();
  }

  learn(storeId: StoreId, address: string, version: number): void {
    this.#directory.merge([{ storeId, incarnation: '', address, version }], storeId);
  }

  addressOf(storeId: StoreId): string | undefined {
    return this.#directory.book.get(storeId)?.address;
  }

  // Peers

  want(storeIds: readonly StoreId[], all = false): void {
    for (const storeId of this.#directory.want(storeIds, all)) this.#dialler.releasePeer(storeId);
    if (this.#state !== 'running') return;
    for (const storeId of this.#directory.wanted) this.#dialler.advancePeer(storeId);
    this.#directory.discovery.advance();
  }

  send(storeId: StoreId, lane: Lane, kind: number, body: Uint8Array, urgency: Urgency): boolean {
    return this.#peers.get(storeId)?.slots[lane].link?.send(kind, body, urgency) ?? false;
  }

  isUp(storeId: StoreId): boolean {
    return this.#peers.get(storeId)?.slots[Lane.consensus].link !== undefined;
  }

  receivedAtMs(storeId: StoreId): number | undefined {
    const link = this.#peers.get(storeId)?.slots[Lane.consensus].link;
    link?.checkPartialFrame();
    return link?.lastReceivedAtMs;
  }

  partialBulkBytes(storeId: StoreId): number {
    const link = this.#peers.get(storeId)?.slots[Lane.bulk].link;
    link?.checkPartialFrame();
    return link?.partialBytes ?? 0;
  }

  ping(storeId: StoreId): void {
    const link = this.#peers.get(storeId)?.slots[Lane.consensus].link;
    if (link !== undefined) this.#keepalive.ping(link);
  }

  queuedBytes(storeId: StoreId, lane: Lane): number {
    return this.#peers.get(storeId)?.slots[lane].link?.queuedBytes ?? 0;
  }

  clockOffsetMs(storeId: StoreId): number | undefined {
    return this.#peers.get(storeId)?.clock.offsetMs(this.#clock.monoMs(), this.#clock.wallMs());
  }

  clockErrorMs(storeId: StoreId): number | undefined {
    return this.#peers.get(storeId)?.clock.errorMs;
  }

  peers(): readonly PeerStatus[] {
    const ids = new Set([...this.knownStores(), ...this.#directory.wanted]);
    return [...ids].sort().map((storeId) => ({
      storeId,
      address: this.addressOf(storeId),
      wanted: this.#directory.wanted.has(storeId),
      clockOffsetMs: this.#peers
        .get(storeId)
        ?.clock.provenOffsetMs(this.#clock.monoMs(), this.#clock.wallMs()),
      ...laneStatus(this.#peers.get(storeId), this.#clock.monoMs()),
    }));
  }

  /** The connected stores that have presented no certificate. */
  unauthenticatedPeers(): readonly StoreId[] {
    const slots = this.#peers
      .slots()
      .filter(({ link }) => link !== undefined && link.provenStoreId === undefined);
    return [...new Set(slots.map(({ peer }) => peer.storeId))].sort();
  }

  #self(): LocalIdentity {
    const { identity } = this.#options;
    return {
      ...identity,
      formats: this.#formats,
      isMigrating: this.#options.isMigrating?.() === true,
      run: this.#run,
      clusterId: this.#clusterId,
      protocol: this.#options.protocol ?? protocol,
    };
  }

  // Incoming frames

  #opened(link: Link): void {
    link.startHandshake();
    this.#handshaker.sendHello(link, this.#dialler.slotOf(link)?.peer.storeId ?? '');
  }

  #received(link: Link, kind: number, body: Uint8Array): void {
    const peer = this.#dialler.slotOf(link)?.peer;
    if (link.phase !== 'up' || peer === undefined) {
      this.#onHandshakeFrame(link, kind, body);
    } else if (kind === FrameKind.ping) {
      const ping = readPing(body);
      const { sentMonoMs } = ping;
      link.sendNow(FrameKind.pong, (out) => writePong(out, { sentMonoMs, wallMs: this.#clock.wallMs() }));
      this.#directory.merge(ping.addressBook, peer.storeId);
      this.#checkCluster(link, ping.clusterId);
    } else if (kind === FrameKind.pong) {
      link.lastPongAtMs = this.#clock.monoMs();
      // Bulk data can delay a pong, so only the consensus lane is used to estimate the clock offset.
      if (link.lane === Lane.consensus) peer.clock.observe(readPong(body), link.lastPongAtMs);
    } else if (kind === FrameKind.lineagePosition) {
      this.#guard?.onAnnouncement(link, body);
    } else {
      this.#handler?.onFrame(peer.storeId, link.lane as Lane, kind, body);
    }
  }

  #onHandshakeFrame(link: Link, kind: number, body: Uint8Array): void {
    if (!link.dialled && kind === FrameKind.hello) this.#accept(link, readHello(body));
    else if (link.dialled && kind === FrameKind.welcome) this.#onWelcome(link, readHello(body));
    else if (link.dialled && kind === FrameKind.refusal) this.#refused(link, readRefusal(body));
    else if (link.dialled && kind === FrameKind.lineageRefusal)
      this.#refusedForLineage(link, readHello(body));
    else link.abort(`frame kind ${kind} before the handshake`);
  }

  /** Handles a refusal on a socket that this store dialled. */
  #refused(link: Link, refusal: Refusal): void {
    const { code } = refusal;
    this.#directory.discovery.recordResponse(link, responseOfRefusal(code));
    this.#handshaker.refused(link, refusal, this.#dialler.slotOf(link)?.peer.storeId);
    if (code === 'cluster-recovered' && this.#self().clusterId !== '') this.#options.onFenced?.();
    const reason = duplicateStoreReason(this.#self(), code);
    if (reason !== undefined && this.#duplicateDetector.refused()) this.#options.onTwin?.(reason);
  }

  #refusedForLineage(link: Link, theirs: Hello): void {
    this.#directory.discovery.recordResponse(link, 'taken');
    const rejection = this.#validate(link, theirs, undefined);
    if (rejection === undefined) link.close(`refused: ${LINEAGE_CONFLICT}`);
    else this.#handshaker.disconnect(link, theirs, rejection);
  }

  /** Handles a hello on an accepted socket. */
  #accept(link: Link, hello: Hello): void {
    let rejection = this.#validate(link, hello, undefined) ?? this.#arbitrate(hello);
    if (!isAccidentalContact(this.#self(), hello)) rejection ??= this.#learnAddresses(hello);
    if (rejection !== undefined) {
      this.#handshaker.refuse(link, hello, rejection);
      return;
    }
    link.lane = hello.lane;
    if (!requestsLink(this.#storeId, hello)) {
      // The dialler closes the socket once it has the address book; otherwise the handshake timeout does.
      this.#handshaker.sendWelcome(link);
      return;
    }
    const peer = this.#peers.getOrCreate(hello.storeId);
    const slot = peer.slots[hello.lane as Lane];
    slot.link?.close('replaced by a newer connection');
    this.#dialler.dropDial(slot, 'the other side dialled');
    this.#handshaker.sendWelcome(link);
    this.#establish(link, slot, hello);
  }

  #validate(link: Link, theirs: Hello, lane: number | undefined): Rejection | undefined {
    const rejection =
      validateHello(this.#self(), theirs, lane) ?? validateCertificate(theirs, link.provenStoreId);
    if (this.#guard === undefined) return rejection;
    return rejection === undefined
      ? this.#guard.validate(theirs)
      : this.#guard.reclassifyCopy(theirs, rejection);
  }

  /** Returns a rejection if existing links take precedence over the link that the hello requests. */
  #arbitrate(hello: Hello): Rejection | undefined {
    const peer = this.#peers.get(hello.storeId);
    if (peer === undefined || !requestsLink(this.#storeId, hello)) return undefined;
    const slot = peer.slots[hello.lane as Lane];
    return this.#apply(checkProcessConflict(peer, hello) ?? checkDuplicateDial(this.#storeId, slot));
  }

  /** Merges the address book of a validated peer. Rejects the peer if its address is still unknown. */
  #learnAddresses(theirs: Hello): Rejection | undefined {
    this.#directory.merge(theirs.addressBook, theirs.storeId);
    if (this.addressOf(theirs.storeId) !== undefined) return undefined;
    const message = `${theirs.storeId} did not advertise an address, or the address book is full`;
    return { code: 'bad-store-id', message };
  }

  /** Handles a welcome on a socket that this store dialled. */
  #onWelcome(link: Link, welcome: Hello): void {
    this.#directory.discovery.recordResponse(link, welcome.clusterId === '' ? 'blank' : 'taken');
    const slot = this.#dialler.slotOf(link);
    let rejection = this.#validate(link, welcome, link.lane) ?? this.#learnAddresses(welcome);
    if (slot !== undefined) {
      rejection ??=
        validateDialledStore(slot, link, welcome) ?? this.#apply(checkProcessConflict(slot.peer, welcome));
    }
    if (rejection !== undefined) this.#handshaker.disconnect(link, welcome, rejection);
    else if (slot === undefined) link.close('discovered');
    else this.#establish(link, slot, welcome);
  }

  /** Sends the probes that an arbitration result requires, and returns its rejection. */
  #apply(conflict: LinkConflict | undefined): Rejection | undefined {
    for (const link of conflict?.probe ?? []) this.#keepalive.probe(link);
    return conflict?.rejection;
  }

  #establish(link: Link, slot: Slot, hello: Hello): void {
    const { peer } = slot;
    // The handler may have stopped the mesh when the replaced link went down.
    if (this.#state !== 'running') {
      link.close('the store is stopping');
      return;
    }
    this.#unauthenticated.delete(link);
    this.#dialler.assign(link, slot);
    if (peer.incarnation !== hello.incarnation) {
      peer.incarnation = hello.incarnation;
      peer.clock = new ClockEstimate();
    }
    link.becomeUp(hello);
    peer.lineageConflict = undefined;
    this.#guard?.announce(link);
    const { storeId, incarnation, address } = hello;
    const lane = laneName(link.lane);
    const direction = link.dialled ? 'dialled' : 'accepted';
    this.#log.log('info', 'peer-up', { storeId, lane, direction, address, incarnation });
    this.#keepalive.ping(link);
    if (slot.lane === Lane.bulk) {
      peer.bulkFailureLogged = false;
      return;
    }
    peer.announced = true;
    const identity: PeerIdentity = {
      storeId,
      incarnation,
      address,
      formats: [hello.formatMin, hello.formatMax],
    };
    this.#handler?.onUp(identity);
  }

  #closed(link: Link, reason: string): void {
    this.#unauthenticated.delete(link);
    const seed = this.#directory.discovery.closed(link);
    if (seed !== undefined) {
      const { address, answer } = seed;
      // A store without a cluster is in no status, so only its log can explain the wait.
      if (answer === 'none' && this.#clusterId === '' && this.#state === 'running')
        this.#log.logLimited(address, 'info', 'peer-unreachable', { address, reason });
      return;
    }
    const slot = this.#dialler.closed(link, reason);
    if (slot === undefined) return;
    const isLinkLost = slot.link === link;
    if (isLinkLost) this.#linkLost(slot, link, reason);
    this.#dialler.advance(slot, isLinkLost);
    this.#directory.discovery.advance();
  }

  #linkLost(slot: Slot, link: Link, reason: string): void {
    slot.link = undefined;
    if (this.#state === 'stopped') return;
    this.#guard?.flush();
    const upMs = this.#clock.monoMs() - link.upAtMs;
    // A stable link is redialled immediately. A link that drops soon after the handshake counts as a failure.
    if (upMs >= this.#tuning.stableMs) slot.backoff.reset();
    else slot.backoff.failed();
    const { peer } = slot;
    const fields = {
      storeId: peer.storeId,
      lane: laneName(link.lane),
      address: link.remoteAddress,
      reason,
      upMs,
    };
    this.#log.log('info', 'peer-down', fields);
    if (slot.lane === Lane.bulk) this.#handler?.onBulkDown(peer.storeId);
    else Object.assign(peer, { lastError: reason, lastReceivedAtMs: link.lastReceivedAtMs });
    if (!peer.announced || slot.lane !== Lane.consensus) return;
    peer.announced = false;
    this.#handler?.onDown(peer.storeId);
  }

  /**
   * Records the cluster ID that the peer reported, and closes the link if the peer is no longer compatible.
   */
  #checkCluster(link: Link, clusterId: string): void {
    link.clusterId = clusterId;
    if (link.hello === undefined) return;
    const theirs = { ...link.hello, clusterId };
    const rejection = validateHello(this.#self(), theirs, link.lane);
    if (rejection !== undefined) this.#handshaker.disconnect(link, theirs, rejection);
  }
}
