import { EMPTY_BYTES, type GroupName, groupNameText, type StoreId, UsageError, Writer } from '@flotilla/base';
import { ControllerGroup } from '@flotilla/controller';
import { type GroupMachine, Host, hostTuning, type Replica, type ReplicaWatch } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import type { Socket, SocketHandler, TimerId } from '@flotilla/ports';
import {
  type AdminReply,
  type ClusterConfig,
  type ClusterOverview,
  type ConfigSummary,
  FrameKind,
  limits,
  type MoveProgress,
  makeSession,
  readAdmin,
  sparesRoom,
  writeAdmin,
} from '@flotilla/wire';
import type { InternalCommand } from './admin/changes.ts';
import { type ConditionSource, collectConditions } from './admin/conditions.ts';
import { LoadMeter } from './admin/load-meter.ts';
import { MoveWatch } from './admin/move-watch.ts';
import { Pace } from './admin/pace.ts';
import { AdminRouter } from './admin/router.ts';
import { makeVitals, type Vitals } from './admin/vitals.ts';
import { FirstConfig } from './bootstrap/first-config.ts';
import { ConfigHolder } from './config-holder.ts';
import { AutoRebalance } from './drivers/auto-rebalance.ts';
import { Founder } from './drivers/founder.ts';
import { LogTimeMonitor } from './drivers/log-time-monitor.ts';
import { MemberDriver } from './drivers/member-driver.ts';
import { Registrar } from './drivers/registrar.ts';
import { ReplicaKeeper } from './drivers/replica-keeper.ts';
import { ConfigSubscriber } from './drivers/subscriber.ts';
import { UpkeepDriver } from './drivers/upkeep.ts';
import { makeFigures, type StoreFigures } from './figures.ts';
import { Forwarding } from './forwarding.ts';
import { Health, stoppedText } from './health.ts';
import { Integrity } from './integrity/integrity.ts';
import { integrityTuning } from './integrity/tuning.ts';
import { lineageConditions, lineageReadiness } from './lineage/conflicts.ts';
import { moveTuning } from './moves/move-tuning.ts';
import { Moves } from './moves/moves.ts';
import { LeaderPlacementDriver } from './placement/leader-placement-driver.ts';
import type { StoreOptions, StorePorts } from './ports.ts';
import { RpcService } from './rpc/service.ts';
import { Stamps } from './stamps.ts';
import { StoreFormat } from './upgrade/store-format.ts';
import { UpgradeDriver } from './upgrade/upgrade-driver.ts';

const DRIVER_MS = 50;

/**
 * One store: replicas of many groups under one host, the service for clients, and the drivers that turn what
 * the config wants into entries. Everything that touches the world comes in through ports.
 */
export class StoreNode {
  readonly host: Host;
  readonly #ports: StorePorts;
  readonly #options: StoreOptions;
  readonly #holder: ConfigHolder;
  readonly #service: RpcService;
  readonly #router: AdminRouter;
  readonly #forwarding: Forwarding;
  readonly #founder: Founder;
  readonly #subscriber: ConfigSubscriber;
  readonly #moves: Moves;
  readonly #health: Health;
  readonly #integrity: Integrity;
  readonly #loads: LoadMeter;
  readonly #watch: MoveWatch;
  /** Of the disk under the log. */
  readonly #syncPace: Pace;
  readonly #writePace: Pace;
  readonly #readPace: Pace;
  readonly #keeper: ReplicaKeeper;
  readonly #leaderPlacement: LeaderPlacementDriver;
  readonly #drivers: readonly { tick(): void }[];
  readonly #conditionSources: ConditionSource[] = [];
  readonly #stamps: Stamps;
  readonly #timeWatch: ReplicaWatch;
  readonly #sessionRandom: { u32(): number };
  #clusterId: string;
  #timer: TimerId | undefined;
  #stopped = false;
  #draining = false;
  #isDrained = false;
  /** Who waits for the drain to end. */
  readonly #drained: (() => void)[] = [];
  /** The newest log time that a group here has had. */
  #newestTime = 0;

  constructor(ports: StorePorts, options: StoreOptions) {
    checkOptions(options);
    this.#ports = ports;
    this.#options = options;
    this.#clusterId = options.clusterId ?? '';
    const commitFailed = (cause: Error): void => {
      if (this.#stopped) return;
      this.stop();
      options.onFatal(`a commit of the state failed: ${cause.message}`, 70);
    };
    this.#holder = new ConfigHolder(ports.stateStore, commitFailed);
    this.#stamps = new Stamps(ports.clock, ports.links, ports.rare);
    this.#sessionRandom = ports.random.fork('sessions');
    const now = (): number => ports.clock.monoMs();
    const config = (): ClusterConfig => this.#holder.config;
    this.host = new Host(ports, {
      machines: (group, prefix) => this.#machine(group, prefix),
      spares: ({ gid }, data) => gid === 0 || sparesRoom(data),
      ...(options.tuning === undefined ? {} : { tuning: options.tuning }),
      onFatal: options.onFatal,
      onTurnEnd: () => this.#turnEnd(),
      onFrame: (storeId, _lane, kind, body) => this.#onFrame(storeId, kind, body),
      onPeer: (storeId, isUp) => this.#onPeer(storeId, isUp),
      onApplied: (replica, entry) => {
        this.#integrity.applied(replica);
        options.onApplied?.(replica, entry);
      },
    });
    const { host } = this;
    this.#timeWatch = host.watch();
    const stampFor = (replica: Replica): number => this.#service.stampFor(replica);
    const command = (wish: InternalCommand, done: (reply: AdminReply) => void): void =>
      this.#router.internal(wish, done);
    this.#moves = new Moves({
      ...{ storeId: options.storeId, host, links: ports.links, timers: ports.timers, hasher: ports.hasher },
      ...{ log: ports.log, random: ports.random.fork('moves') },
      ...{ now, config, stampFor, command, rare: ports.rare },
      tuning: { ...moveTuning, ...options.moveTuning },
    });
    this.#service = new RpcService({
      host,
      links: ports.links,
      hasher: ports.hasher,
      timers: ports.timers,
      log: ports.log,
      stamps: this.#stamps,
      throttle: this.#moves.throttle,
      now,
      rare: ports.rare,
      storeId: options.storeId,
      clusterId: () => this.#clusterId,
      wallMs: () => ports.clock.wallMs(),
      newSession: () => this.#newSession(),
      config: () => ({ number: this.#holder.config.number, encoded: this.#holder.encoded }),
      shardCount: () => this.#shardCount,
      onAdmin: (connection, body) => {
        const { request, cold } = readAdmin(body);
        connection.inFlight++;
        const reply = (answer: Uint8Array): void => {
          const out = new Writer(16 + answer.length);
          writeAdmin(out, request, answer);
          connection.inFlight--;
          connection.sendFrame(FrameKind.adminReply, out.take());
        };
        // Each of these may ask all stores: a client that asks without end must not have that.
        if (connection.inFlight > limits.inFlightRequests) this.#router.overloaded(reply);
        else if (this.#router.fromClient(cold, connection.remoteAddress, connection.protocol, reply))
          connection.vouch();
      },
    });
    this.#forwarding = new Forwarding(
      ports.links,
      ports.timers,
      ports.random.fork('forwarding'),
      (from, question) => {
        this.#router.fromStore(from, question.cold, question.hops, question.answer);
      },
      ports.rare,
    );
    const moves = (): readonly MoveProgress[] => this.moves();
    this.#health = new Health(host, now);
    this.#loads = new LoadMeter(host, now);
    this.#watch = new MoveWatch(moves, now);
    this.#syncPace = new Pace(() => host.figures().logSyncMs, now);
    this.#writePace = new Pace(() => host.figures().commitMs, now);
    this.#readPace = new Pace(() => this.#service.figures.readMs, now);
    const format = new StoreFormat(options.storageFormat, options.formatMax);
    this.#integrity = new Integrity({
      storeId: options.storeId,
      ports,
      host,
      forwarding: this.#forwarding,
      tuning: { ...integrityTuning, ...options.integrityTuning },
      config,
      replace: (params, done) => this.#router.replace(params, done),
      commitFailed,
      isStopped: () => this.#stopped,
    });
    this.#conditionSources.push(() => this.#integrity.conditions());
    this.#router = new AdminRouter({
      integrity: this.#integrity,
      storeId: options.storeId,
      incarnation: options.incarnation,
      format,
      host,
      links: ports.links,
      timers: ports.timers,
      codec: ports.codec,
      forwarding: () => this.#forwarding,
      stampFor,
      config,
      clusterId: () => this.#clusterId,
      vitals: () => this.#vitals(),
      ...{ now, moves, loads: this.#loads, watch: this.#watch, health: this.#health },
    });
    this.#founder = new Founder({
      storeId: options.storeId,
      incarnation: options.incarnation,
      bootstrap: options.bootstrap,
      host,
      links: ports.links,
      random: ports.random.fork('cluster id'),
      log: ports.log,
      clusterId: () => this.#clusterId,
      configNumber: () => this.#holder.config.number,
      adopt: (clusterId, done) => {
        options.onClusterId(clusterId, () => {
          this.#clusterId = clusterId;
          done();
        });
      },
    });
    this.#subscriber = new ConfigSubscriber({
      links: ports.links,
      holder: this.#holder,
      peers: () => [...host.connectedPeers()].map((peer) => peer.storeId),
      now,
      rare: ports.rare,
    });
    const { storeId, incarnation, address, addressVersion, zone } = options;
    this.#keeper = new ReplicaKeeper({
      ...{ storeId, incarnation, host, log: ports.log, config },
      clusterId: () => this.#clusterId,
    });
    this.#leaderPlacement = new LeaderPlacementDriver({
      storeId,
      host,
      stamps: this.#stamps,
      log: ports.log,
      config,
    });
    const upgrades = new UpgradeDriver({ host, format, config });
    this.#conditionSources.push(() => upgrades.conditions());
    const logTime = new LogTimeMonitor(this.#stamps, ports.log);
    this.#conditionSources.push(() => logTime.conditions());
    this.#drivers = [
      logTime,
      new FirstConfig({
        ports,
        store: options,
        host,
        formatMax: format.max,
        clusterId: () => this.#clusterId,
        stampFor,
      }),
      upgrades,
      this.#founder,
      this.#subscriber,
      new Registrar({
        self: { storeId, incarnation, address, addressVersion, zone },
        format,
        config,
        now,
        command,
      }),
      this.#moves,
      // Leaders go before members change: nobody takes over who has not applied the newest change.
      this.#leaderPlacement,
      new MemberDriver({
        storeId,
        incarnation,
        host,
        log: ports.log,
        config,
        now,
        command,
        mayRestartRebuild: (gid) => this.#integrity.mayRestartRebuild(gid),
      }),
      this.#integrity,
      new UpkeepDriver({ host, now, nowStamp: () => this.#stamps.nowMs(), stampFor, rare: ports.rare }),
      ...[this.#loads, this.#watch, this.#health, this.#syncPace, this.#writePace, this.#readPace],
      new AutoRebalance({
        now,
        isDue: () => host.replica(0)?.isServing === true && mayBalance(this.config),
        balance: (done) => this.#router.balance(done),
      }),
    ];
    this.#conditionSources.push(...(options.conditionSources ?? []));
    this.#conditionSources.push(() => lineageConditions(storeId, ports.links.peers()));
    this.#holder.onChange((change) => {
      this.#reconcile(change.config);
      this.#service.pushConfig(change);
      this.#moves.changed();
    });
  }

  get clusterId(): string {
    return this.#clusterId;
  }

  get config(): ClusterConfig {
    return this.#holder.config;
  }

  /** Open moves into groups that this store leads, and those that ended lately. */
  moves(): readonly MoveProgress[] {
    return this.#moves.progress();
  }

  /** The whole cluster, as far as it answers, for a person who looks at it. */
  overview(done: (overview: ClusterOverview) => void): void {
    this.#router.overview(done);
  }

  /** What made the configs from that number on; none while the controller cannot be asked. */
  history(from: number, done: (summaries: readonly ConfigSummary[]) => void): void {
    this.#router.history(from, done);
  }

  start(): void {
    this.#holder.load();
    this.host.start();
    this.#reconcile(this.#holder.config);
    this.#arm();
  }

  /** Takes a socket that was accepted on `/client`; undefined refuses it. */
  acceptClient(socket: Socket): SocketHandler | undefined {
    return this.#stopped ? undefined : this.#service.accept(socket);
  }

  /**
   * Before a planned stop: leaders elsewhere, no new clients, answers for what is in flight. Without a majority nobody
   * can take leaders over, and it is done all the same once the time is up, ms; the first call says how long that is.
   */
  drain(withinMs: number, done: () => void): void {
    if (this.#isDrained) {
      done();
      return;
    }
    this.#drained.push(done);
    if (this.#draining) return;
    this.#draining = true;
    this.#service.beginDrain();
    const begunAt = this.#ports.clock.monoMs();
    const poll = (): void => {
      // Again and again: a transfer may fail, and what this store wins meanwhile must go as well.
      const leadsNothing = this.host.drain();
      const isLate = this.#ports.clock.monoMs() - begunAt > withinMs;
      this.#isDrained = this.#stopped || isLate || (leadsNothing && this.#service.inFlight === 0);
      if (this.#isDrained) for (const each of this.#drained.splice(0)) each();
      else this.#ports.timers.set(DRIVER_MS, poll);
    };
    poll();
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    if (this.#timer !== undefined) this.#ports.timers.clear(this.#timer);
    this.#service.closeAll('the store stops');
    this.#moves.stop();
    this.#integrity.stop();
    this.host.stop();
  }

  /** Ready: in a cluster, with a config, not draining, each own voter sound, caught up and getting on. */
  readiness(): { readonly ready: boolean; readonly reasons: readonly string[] } {
    const reasons: string[] = [...lineageReadiness(this.#ports.links.peers())];
    if (this.#clusterId === '') reasons.push('this store belongs to no cluster yet');
    else if (this.#holder.config.number === 0) reasons.push('no config is known yet');
    else if (!this.#isRegistered()) reasons.push('the controller does not know this store yet');
    if (this.#draining) reasons.push('this store is draining');
    for (const { group, why } of this.host.unopened()) {
      reasons.push(stoppedText(groupNameText(group), why));
    }
    const { controller, groups, stores } = this.#holder.config;
    const isDraining = stores.some((store) => store.storeId === this.#options.storeId && store.draining);
    const filling = new Set<Replica>();
    for (const { gid, replicas, change } of [controller, ...groups]) {
      const here = this.host.replica(gid);
      // No majority rests on a new replica before it votes, and its snapshot may take long. If it makes up for one
      // that this store has lost, that one is missed below.
      if (
        here !== undefined &&
        here.raftId === change?.add.raftId &&
        !here.confState.voters.includes(here.raftId)
      ) {
        filling.add(here);
      }
      const own = replicas.find((place) => place.storeId === this.#options.storeId);
      // One that drains is given none here. Others are, while it is looked after; where nobody can be, it would never end.
      if (isDraining && change?.remove !== own?.raftId) continue;
      if (own !== undefined && here?.raftId !== own.raftId) {
        reasons.push(`${gid === 0 ? 'the controller group' : `group ${gid}`} has no replica here yet`);
      }
    }
    for (const replica of this.host.replicas()) {
      if (filling.has(replica)) continue;
      const problem = this.#health.problemOf(replica);
      if (problem !== undefined) reasons.push(problem);
    }
    return { ready: reasons.length === 0, reasons };
  }

  /** Why this process should be started anew; empty while its loop turns and its disk answers. */
  fatigue(): readonly string[] {
    return this.#health.fatigue();
  }

  /** What was counted and measured so far, and how things stand. */
  figures(): StoreFigures {
    return makeFigures({
      integrity: this.#integrity.stats,
      ...{ host: this.host, health: this.#health, loads: this.#loads, watch: this.#watch },
      ...{ moves: this.#moves, service: this.#service },
      ...{ configNumber: this.config.number, clockAheadMs: this.#stamps.aheadMs },
    });
  }

  /** Only then can a group be given to it. Where its address stands is another question, and no obstacle. */
  #isRegistered(): boolean {
    const { storeId, incarnation } = this.#options;
    return this.#holder.config.stores.some(
      (store) => store.storeId === storeId && store.incarnation === incarnation,
    );
  }

  /** What work under way has taken of the budgets that all groups share. What is never given back is missed for good. */
  budgetsTaken(): Readonly<Record<string, number>> {
    const { uncommittedBytes, stateBytes, inboxBytes, snapshotsSending, snapshotsReceiving } =
      this.host.figures();
    return {
      ...{ uncommittedBytes, stateBytes, inboxBytes, snapshotsSending, snapshotsReceiving },
      requests: this.#service.inFlight,
      rangeDeleteKeys: this.#service.rangeDeleteKeys,
      forwardedBytes: this.#forwarding.pendingBytes,
      ...this.#moves.budgetsTaken(),
    };
  }

  get #shardCount(): number {
    const { shards } = this.#holder.config;
    return shards.length > 0 ? shards.length : this.#options.shardCount;
  }

  #machine(group: GroupName, prefix: Uint8Array): GroupMachine {
    const { stateStore: store, hasher, codec } = this.#ports;
    return group.gid === 0
      ? new ControllerGroup({ store, prefix, codec })
      : new DataGroup({
          gid: group.gid,
          store,
          prefix,
          hasher,
          shardCount: this.#shardCount,
          ...(this.#options.pieceBytes === undefined ? {} : { pieceBytes: this.#options.pieceBytes }),
        });
  }

  #turnEnd(): void {
    const replica = this.host.replica(0);
    // A machine that broke in the middle of an entry may show a config that nobody else has.
    if (replica?.broken === undefined && replica?.machine instanceof ControllerGroup) {
      this.#holder.offer(replica.machine.config);
    }
    this.#service.flush();
  }

  #onFrame(storeId: StoreId, kind: number, body: Uint8Array): void {
    if (this.#forwarding.onFrame(storeId, kind, body)) return;
    if (kind === FrameKind.founding) {
      this.#founder.onFrame(storeId, body);
      return;
    }
    // A blank store keeps nothing of a cluster before its identity is on disk.
    if (this.#clusterId === '' || this.#moves.onFrame(storeId, kind, body)) return;
    // A config does not say whose it is, and one of another cluster would end the groups of this one.
    if (this.#ports.links.clusterOf(storeId) !== this.#clusterId) return;
    if (kind === FrameKind.configAsk) this.#subscriber.onAsk(storeId, body);
    else if (kind === FrameKind.config) this.#subscriber.onConfig(body);
    else if (kind === FrameKind.configDelta) this.#subscriber.onDelta(storeId, body);
  }

  #onPeer(storeId: StoreId, isUp: boolean): void {
    if (isUp) {
      this.#wantPeers();
      this.#subscriber.ask(storeId);
      return;
    }
    this.#forwarding.peerDown(storeId);
    this.#moves.peerDown(storeId);
  }

  /** Replicas and links as the config wants them. */
  #reconcile(config: ClusterConfig): void {
    const { links } = this.#ports;
    for (const store of config.stores) links.learn(store.storeId, store.address, store.addressVersion);
    this.#wantPeers();
    this.#keeper.reconcile();
    this.#leaderPlacement.reconcile(config);
  }

  /** All stores of the config; everybody that discovery finds while nobody can be asked for a newer one. */
  #wantPeers(): void {
    const { links } = this.#ports;
    const isAstray = this.#isAstray();
    const ids = isAstray
      ? [...links.knownStores(), ...(this.#options.bootstrap ?? [])]
      : this.config.stores.map((store) => store.storeId);
    links.want(ids, !isAstray);
  }

  /** There is no config, or none of its other stores is in reach: all of them may have been replaced since. */
  #isAstray(): boolean {
    const { stores } = this.config;
    const isAlone = stores.length === 1 && stores[0]?.storeId === this.#options.storeId;
    return !isAlone && !stores.some(({ storeId }) => this.#ports.links.isUp(storeId));
  }

  #arm(): void {
    this.#timer = this.#ports.timers.set(DRIVER_MS, () => {
      if (this.#stopped) return;
      this.#arm();
      this.#tick();
    });
  }

  #vitals(): Vitals {
    const { links, disk } = this.#ports;
    const tuning = { ...hostTuning, ...this.#options.tuning };
    const { version, incarnation } = this.#options;
    const { aheadMs } = this.#stamps;
    const latencies = {
      syncMs: this.#syncPace.meanMs,
      writeMs: this.#writePace.p99Ms,
      readMs: this.#readPace.p99Ms,
    };
    const { isStateSlow } = this.host.figures();
    const peers = links.peers();
    const conditions = collectConditions(this.#conditionSources);
    return makeVitals({
      incarnation,
      version,
      aheadMs,
      isStateSlow,
      ...latencies,
      disk,
      tuning,
      peers,
      conditions,
    });
  }

  #tick(): void {
    this.#observeTime();
    if (this.#isAstray()) this.#wantPeers();
    for (const driver of this.#drivers) driver.tick();
  }

  /**
   * None from a clock that is off, or may prove to be in a moment: it would begin its life too late, or end it too early.
   * And clients come back to a store as soon as it listens.
   */
  #newSession(): Uint8Array {
    const stamps = this.#stamps;
    const isInDoubt = !stamps.isTrusted || (stamps.isUncompared && this.config.stores.length > 1);
    return isInDoubt ? EMPTY_BYTES : makeSession(stamps.nowMs(), this.#sessionRandom);
  }

  #observeTime(): void {
    this.#stamps.observe([...this.host.connectedPeers()].map((peer) => peer.storeId));
    for (const { machine } of this.#timeWatch()) {
      if (machine instanceof DataGroup) this.#newestTime = Math.max(this.#newestTime, machine.newestTime);
    }
    this.#stamps.hear(this.#newestTime);
  }
}

function mayBalance({ policy, shards }: ClusterConfig): boolean {
  return policy.auto && shards.every(({ intent }) => intent === undefined);
}

function checkOptions(options: StoreOptions): void {
  const { shardCount, bootstrap, storeId } = options;
  if (!Number.isInteger(shardCount) || shardCount < 1 || shardCount > limits.shardCountMax) {
    throw new UsageError(`${shardCount} shards: use 1 to ${limits.shardCountMax}`);
  }
  if (bootstrap === undefined) return;
  if (!bootstrap.includes(storeId)) {
    throw new UsageError(`store ${storeId} is not among the stores to bootstrap (${bootstrap.join(', ')})`);
  }
  if (new Set(bootstrap).size !== bootstrap.length || bootstrap.length > limits.replicasPerGroup) {
    throw new UsageError(
      `bootstrap names 1 to ${limits.replicasPerGroup} different stores, not ${bootstrap.join(', ')}`,
    );
  }
}
