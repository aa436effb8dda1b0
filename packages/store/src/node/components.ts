import { hostTuning } from '@flotilla/host';
import type { Socket, SocketHandler } from '@flotilla/ports';
import { restoreConditions } from '../admin/findings/restore.ts';
import { Forwarding } from '../admin/forwarding.ts';
import { MoveStallDetector } from '../admin/moves/stall-detector.ts';
import { AdminRouter } from '../admin/router.ts';
import { diskConditions } from '../admin/status/disk-conditions.ts';
import { LoadMeter } from '../admin/status/load-meter.ts';
import { collectUsage } from '../admin/status/usage.ts';
import { VitalsCollector } from '../admin/status/vitals-collector.ts';
import { Authorizer } from '../auth/authorizer.ts';
import { Bootstrapper } from '../bootstrap/bootstrapper.ts';
import { CompactionDriver } from '../compaction/compaction-driver.ts';
import { MergeMonitor } from '../compaction/merge-monitor.ts';
import type { ConfigHolder } from '../config/holder.ts';
import { ConfigSubscriber } from '../config/subscriber.ts';
import { clientProtocolMin } from '../doubling/old-clients.ts';
import { SplitDriver } from '../doubling/split-driver.ts';
import { ExpiryDriver } from '../expiry/expiry-driver.ts';
import { WaitingReads } from '../expiry/waiting-reads.ts';
import { Health } from '../health.ts';
import { LoadRecorder } from '../history/load-recorder.ts';
import { SpikeDetector } from '../history/spikes.ts';
import { Integrity } from '../integrity/integrity.ts';
import { integrityTuning } from '../integrity/tuning.ts';
import { lineageConditions } from '../lineage/conflicts.ts';
import { LogClock } from '../log-clock.ts';
import { Moves } from '../moves/moves.ts';
import { moveTuning } from '../moves/tuning.ts';
import { LeaderPlacementDriver } from '../placement/leader-placement-driver.ts';
import { ReplicaReconciler } from '../placement/replica-reconciler.ts';
import { ClientRelay } from '../relay/client-relay.ts';
import { RepairDriver } from '../repair/repair-driver.ts';
import { serveAdminFrame } from '../rpc/admin-frame.ts';
import { RpcService } from '../rpc/service.ts';
import { sessionIssuer } from '../rpc/session-issuer.ts';
import { TransactionRecovery } from '../transactions/recovery.ts';
import { StoreFormat } from '../upgrade/store-format.ts';
import { UpgradeDriver } from '../upgrade/upgrade-driver.ts';
import type { StoreContext } from './context.ts';
import { LogTimeMonitor } from './log-time-monitor.ts';
import { PeerSelector } from './peer-selector.ts';

export interface ComponentOptions {
  readonly holder: ConfigHolder;
  readonly shardCount: () => number;
  /** Persists the cluster ID of an empty store, then calls back. */
  readonly adoptClusterId: (clusterId: string, done: () => void) => void;
  readonly commitFailed: (cause: Error) => void;
  readonly acceptClient: (socket: Socket) => SocketHandler | undefined;
}

/** Creates a store's components and connects them. It has no state or behaviour of its own. */
export class StoreComponents {
  readonly logClock: LogClock;
  readonly format: StoreFormat;
  readonly moves: Moves;
  readonly splits: SplitDriver;
  readonly authorizer: Authorizer;
  readonly expiry: ExpiryDriver;
  readonly waitingReads: WaitingReads;
  readonly service: RpcService;
  readonly relay: ClientRelay;
  readonly transactions: TransactionRecovery;
  readonly forwarding: Forwarding;
  readonly integrity: Integrity;
  readonly compaction: CompactionDriver;
  readonly merges: MergeMonitor;

  readonly peers: PeerSelector;
  readonly bootstrapper: Bootstrapper;
  readonly subscriber: ConfigSubscriber;
  readonly replicas: ReplicaReconciler;
  readonly leaderPlacement: LeaderPlacementDriver;
  readonly repair: RepairDriver;
  readonly upgrades: UpgradeDriver;

  readonly health: Health;
  readonly loads: LoadMeter;
  readonly loadRecorder: LoadRecorder;
  readonly spikes: SpikeDetector;
  readonly moveStalls: MoveStallDetector;
  readonly logTime: LogTimeMonitor;
  readonly vitals: VitalsCollector;
  readonly admin: AdminRouter;

  constructor(
    context: StoreContext,
    { holder, shardCount, adoptClusterId, commitFailed, acceptClient }: ComponentOptions,
  ) {
    const { ports, options, host, now } = context;
    this.logClock = new LogClock(ports.clock, ports.links, ports.rare);
    this.format = new StoreFormat(options.storageFormat, options.formatMax);
    this.moves = new Moves({
      ...context,
      random: ports.random.fork('moves'),
      tuning: { ...moveTuning, ...options.moveTuning },
    });
    this.splits = new SplitDriver(context);
    this.authorizer = new Authorizer(context, {
      holder,
      commitFailed,
      latestConfig: (done) => this.admin.auth.latestConfig(() => done(undefined), done),
      onChange: () => this.service.polls.recheck(),
    });
    this.expiry = new ExpiryDriver({ ...context, nowStamp: () => this.logClock.nowMs() });
    this.waitingReads = new WaitingReads({ ...context, expiry: this.expiry });
    this.service = new RpcService({
      ...context,
      waitingReads: this.waitingReads,
      stamps: this.logClock,
      throttle: this.moves.throttle,
      wallMs: () => ports.clock.wallMs(),
      accessOf: (socket) => this.authorizer.accessOf(socket),
      newSession: sessionIssuer(context, this.logClock),
      config: () => ({
        number: holder.config.number,
        encoded: holder.encoded,
        protocolMin: clientProtocolMin(holder.config),
      }),
      shardCount,
      knownShards: () => holder.config.shards.length * (holder.config.extensions?.doubling ? 2 : 1),
      relay: (storeId, client) => this.relay.open(storeId, client),
      onAdmin: (connection, body) => serveAdminFrame(this.admin, connection, body),
    });
    this.relay = new ClientRelay(context, acceptClient);
    this.transactions = new TransactionRecovery(context, () => this.logClock.nowMs());
    this.forwarding = new Forwarding(
      ports.links,
      ports.timers,
      ports.random.fork('forwarding'),
      (from, request) => this.admin.fromStore(from, request.cold, request.hops, request.answer),
      ports.rare,
    );
    this.integrity = new Integrity({
      ...context,
      forwarding: this.forwarding,
      tuning: { ...integrityTuning, ...options.integrityTuning },
      replace: (params, done) => this.admin.replace(params, done),
      reconcileReplicas: () => this.replicas.reconcile(),
      commitFailed,
    });
    this.compaction = new CompactionDriver(context, commitFailed);
    this.merges = new MergeMonitor(context);

    // Membership and placement
    this.peers = new PeerSelector(context);
    this.bootstrapper = new Bootstrapper({
      ...context,
      bootstrap: options.bootstrap,
      random: ports.random.fork('cluster id'),
      configNumber: () => holder.config.number,
      adopt: adoptClusterId,
    });
    this.subscriber = new ConfigSubscriber({
      ...context,
      holder,
      peers: () => [...host.connectedPeers()].map((peer) => peer.storeId),
    });
    this.replicas = new ReplicaReconciler(context);
    this.leaderPlacement = new LeaderPlacementDriver({ ...context, stamps: this.logClock });
    this.repair = new RepairDriver({
      ...context,
      diskLowBytes: options.tuning?.diskLowBytes ?? hostTuning.diskLowBytes,
      survey: (done) => this.admin.reports(done),
      propose: (command) => this.admin.repair(command),
    });
    this.upgrades = new UpgradeDriver({ ...context, format: this.format });

    // Monitoring and administration
    this.health = new Health(host, now);
    this.loads = new LoadMeter(host, now);
    const work = (): number => this.loads.work;
    this.loadRecorder = new LoadRecorder({
      ...ports,
      storage: ports.loadHistory,
      diskFullBytes: options.tuning?.diskFullBytes ?? hostTuning.diskFullBytes,
      work,
      busyMs: options.busyMs ?? (() => 0),
    });
    this.spikes = new SpikeDetector({ now, work, expectedWork: () => this.loadRecorder.expectedWork });
    this.moveStalls = new MoveStallDetector(() => this.moves.progress(), now);
    this.logTime = new LogTimeMonitor(this.logClock, ports.log);
    this.vitals = new VitalsCollector(context, {
      logClock: this.logClock,
      readMs: () => this.service.stats.readMs,
      conditions: [
        () => diskConditions(options.storeId, ports.disk),
        () => this.integrity.conditions(),
        () => this.merges.conditions(),
        () => this.upgrades.conditions(),
        () => this.repair.conditions(),
        () => this.splits.conditions(),
        () => this.logTime.conditions(),
        () => this.transactions.conditions(),
        () => restoreConditions(host, context.config()),
        ...(options.conditionSources ?? []),
        () => lineageConditions(options.storeId, ports.links.peers()),
      ],
    });
    this.admin = new AdminRouter({
      ...context,
      format: this.format,
      authorizer: this.authorizer,
      forwarding: () => this.forwarding,
      integrity: this.integrity,
      compaction: this.compaction,
      health: this.health,
      loads: this.loads,
      loadHistory: () => this.loadRecorder.history(),
      hasSpike: () => this.spikes.hasSpike,
      oldClients: () => this.service.oldClients(),
      keys: this.service.keys,
      watch: this.moveStalls,
      moves: () => this.moves.progress(),
      vitals: () => this.vitals.collect(),
      usage: () =>
        collectUsage({ host, stats: this.service.stats, nowMs: now(), process: options.processUsage?.() }),
    });
  }
}
