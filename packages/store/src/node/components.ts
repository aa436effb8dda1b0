import { hostTuning } from '@flotilla/host';
import { RangeCachePool } from '@flotilla/kv';
import type { Socket, SocketHandler } from '@flotilla/ports';
import type { StoreCounters } from '@flotilla/wire';
import { Changes, type ChangesOptions } from '../admin/changes.ts';
import { serveChanges } from '../admin/changes-admin.ts';
import { configHistory, latestConfig, serveConfigs } from '../admin/configs.ts';
import { restoreConditions } from '../admin/findings/restore.ts';
import { Forwarding } from '../admin/forwarding.ts';
import { MovesAdmin } from '../admin/moves/moves-admin.ts';
import { MoveStallDetector } from '../admin/moves/stall-detector.ts';
import { serveDrainPlans } from '../admin/plan-drain.ts';
import { AdminRouter } from '../admin/router.ts';
import { ScaleLeases } from '../admin/scale-leases.ts';
import { CopyLimits, snapshotLimit } from '../admin/status/copy-limits.ts';
import { backlogConditions, diskConditions } from '../admin/status/disk-conditions.ts';
import { FollowerLag } from '../admin/status/follower-lag.ts';
import { LoadMeter } from '../admin/status/load-meter.ts';
import { makeReport } from '../admin/status/report.ts';
import { standbyReport, standbyStats } from '../admin/status/standby.ts';
import { StatusAdmin } from '../admin/status/status-admin.ts';
import { collectCounters, collectUsage } from '../admin/status/usage.ts';
import { VitalsCollector } from '../admin/status/vitals-collector.ts';
import { Surveys } from '../admin/survey.ts';
import { serveLeaderTransfers } from '../admin/transfer-leader.ts';
import { Admission } from '../admission/admission.ts';
import { LockBudget } from '../admission/lock-budget.ts';
import { serveAuth } from '../auth/auth-admin.ts';
import { Authorizer } from '../auth/authorizer.ts';
import { Deferrals } from '../background/deferrals.ts';
import { BackupService } from '../backup/backup-service.ts';
import { ImageLimiter } from '../backup/image-limiter.ts';
import { JournalLimiter } from '../backup/journal-limiter.ts';
import { JournalService } from '../backup/journal-service.ts';
import { Balancing } from '../balancing/balancing.ts';
import { Bootstrapper } from '../bootstrap/bootstrapper.ts';
import { FirstConfig } from '../bootstrap/first-config.ts';
import { JoinCheck } from '../bootstrap/join-check.ts';
import { LayoutAgreement } from '../bootstrap/layout-agreement.ts';
import { Registrar } from '../bootstrap/registrar.ts';
import { serveCompactions } from '../compaction/compaction-admin.ts';
import { CompactionDriver } from '../compaction/compaction-driver.ts';
import { MergeMonitor } from '../compaction/merge-monitor.ts';
import { mergeScheduler } from '../compaction/merge-scheduler.ts';
import type { ConfigHolder } from '../config/holder.ts';
import { ConfigSubscriber } from '../config/subscriber.ts';
import { ConfirmedKeys } from '../evidence/confirmed-keys.ts';
import { Evidence } from '../evidence/evidence.ts';
import { provenStores } from '../evidence/proven-stores.ts';
import { ExpiryDriver } from '../expiry/expiry-driver.ts';
import { WaitingReads } from '../expiry/waiting-reads.ts';
import { Health } from '../health.ts';
import { HistoryAdmin } from '../history/history-admin.ts';
import { LoadRecorder } from '../history/load-recorder.ts';
import { RecentOperations } from '../history/recent-operations.ts';
import { SpikeDetector } from '../history/spikes.ts';
import { TrafficRecorder } from '../history/traffic-recorder.ts';
import { WriteHolds } from '../instant/write-holds.ts';
import { Integrity } from '../integrity/integrity.ts';
import { integrityTuning } from '../integrity/tuning.ts';
import { lineageConditions } from '../lineage/conflicts.ts';
import { LockWaitService } from '../locks/lock-wait-service.ts';
import { LogClock } from '../log-clock.ts';
import { Moves } from '../moves/moves.ts';
import { moveTuning } from '../moves/tuning.ts';
import { LeaderPlacementDriver } from '../placement/leader-placement-driver.ts';
import { LearnerDriver } from '../placement/learner-driver.ts';
import { MemberDriver } from '../placement/member-driver.ts';
import { servePlacedPrefixes } from '../placement/placed-prefixes.ts';
import { ReplicaReconciler } from '../placement/replica-reconciler.ts';
import { PinRegistry } from '../read-snapshots/pin-registry.ts';
import { PinService } from '../read-snapshots/pin-service.ts';
import { ClientRelay } from '../relay/client-relay.ts';
import { RepairDriver } from '../repair/repair-driver.ts';
import { serveAdminFrames } from '../rpc/admin-frame.ts';
import { ClientRouter } from '../rpc/client-router.ts';
import { RangeCacheDriver } from '../rpc/range-cache-driver.ts';
import { RpcService } from '../rpc/service.ts';
import { sessionIssuer } from '../rpc/session-issuer.ts';
import { SessionEvictor } from '../sessions/session-evictor.ts';
import { KeySampler } from '../splits/key-sampler.ts';
import { MapChangeDriver } from '../splits/map-change-driver.ts';
import { SplitCoordinator } from '../splits/split-coordinator.ts';
import { SplitDriver } from '../splits/split-driver.ts';
import { SplitFinder } from '../splits/split-finder.ts';
import { shardCountAfterSplits } from '../splits/split-work.ts';
import { Tiering } from '../tiering/tiering.ts';
import { IntentWaits } from '../transactions/intent-waits.ts';
import { KeyQueueService } from '../transactions/key-queue-service.ts';
import { TransactionRecovery } from '../transactions/recovery.ts';
import { Migration, migrationText } from '../upgrade/migration.ts';
import { StoreFormat } from '../upgrade/store-format.ts';
import { serveUpgrades } from '../upgrade/upgrade-admin.ts';
import { UpgradeDriver } from '../upgrade/upgrade-driver.ts';
import { serveDiskUse } from '../usage/disk-use.ts';
import { RequestSampler } from '../usage/request-sampler.ts';
import { serveTagLoad } from '../usage/tag-load.ts';
import { FeedBudget } from '../watch/feed-budget.ts';
import { WatchPolicyDriver } from '../watch/policy-driver.ts';
import { PollService } from '../watch/poll-service.ts';
import { QueueListing } from '../work-queues/queue-listing.ts';
import { QueueMeter } from '../work-queues/queue-meter.ts';
import type { FeatureContext, StoreContext } from './context.ts';
import { GroupShares } from './group-shares.ts';
import type { Lifecycle } from './lifecycle.ts';
import { LogTimeMonitor } from './log-time-monitor.ts';
import { LogTimeObserver } from './log-time-observer.ts';
import { MemoryBound } from './memory-bound.ts';
import { PeerSelector } from './peer-selector.ts';

export interface ComponentOptions {
  readonly holder: ConfigHolder;
  readonly shardCount: () => number;
  /** Persists the cluster ID of an empty store, then calls back. */
  readonly adoptClusterId: (clusterId: string, done: () => void) => void;
  readonly commitFailed: (cause: Error) => void;
  readonly acceptClient: (socket: Socket) => SocketHandler | undefined;
}

/**
 * Creates a store's components, connects them and registers them. The order of registration is the order in which
 * they tick and receive every other hook. The members are the components that `StoreNode` also calls directly.
 */
export class StoreComponents {
  readonly logClock: LogClock;
  readonly layouts: LayoutAgreement;
  readonly joinCheck: JoinCheck;
  readonly authorizer: Authorizer;
  readonly moves: Moves;
  readonly integrity: Integrity;
  readonly evidence: Evidence;
  readonly service: RpcService;
  readonly rangeCaches: RangeCachePool | undefined;
  readonly transactions: TransactionRecovery;
  readonly loads: LoadMeter;
  readonly moveStalls: MoveStallDetector;
  readonly health: Health;
  readonly admin: AdminRouter;
  readonly clients: ClientRouter;
  readonly changes: Changes;
  readonly status: StatusAdmin;
  readonly history: HistoryAdmin;
  readonly queueMeter: QueueMeter;
  readonly queueListing: QueueListing;

  constructor(
    store: StoreContext,
    lifecycle: Lifecycle,
    { holder, shardCount, adoptClusterId, commitFailed, acceptClient }: ComponentOptions,
  ) {
    const { ports, options, host, config, now } = store;
    const register = lifecycle.register.bind(lifecycle);
    const registerForMigration = lifecycle.registerForMigration.bind(lifecycle);
    this.logClock = new LogClock(ports.clock, ports.links, store.failpoints);
    const logTime = (): number => this.logClock.nowMs();
    const keys = new ConfirmedKeys(ports.stateStore);
    const proven = provenStores(ports.signing, keys);
    const format = new StoreFormat(options.storageFormat, options.formatMax);
    const memory = register(new MemoryBound(options.boundBytes));

    // The routers, with which the features below register their requests
    const forwarding = registerForMigration(
      new Forwarding(store, ports.random.fork('forwarding'), ({ payload, hops }, answer, from) =>
        this.admin.fromStore(from, payload, hops, answer),
      ),
    );
    const admin = new AdminRouter({ ...store, forwarding });
    const surveys = new Surveys({ ...store, admin, forwarding });
    const clients = new ClientRouter({
      ...store,
      memory,
      shardCount,
      wallMs: () => ports.clock.wallMs(),
      accessOf: (socket) => this.authorizer.accessOf(socket),
      newSession: sessionIssuer(store, this.logClock),
      config: () => ({ number: holder.config.number, encoded: holder.encoded }),
      bootstrapConflict: () => this.layouts.conflict(),
      migration: () => migrationText(store),
      relay: (storeId, client) => relay.open(storeId, client),
    });
    memory.count(() => options.networkBytes?.(clients.connections) ?? 0);
    const context: FeatureContext = { ...store, admin, surveys, clients, memory };
    this.admin = admin;
    serveAdminFrames(context);

    // Reading and changing the config
    const reports: ChangesOptions['reports'] = (done, only) => this.status.survey({}, done, only);
    const changes = new Changes({
      ...context,
      relay: admin.relay,
      reports,
    });
    this.changes = changes;
    serveChanges(context, changes);
    serveConfigs(context);

    // The disk, the clock and the peers
    register({ conditions: () => diskConditions(options.storeId, ports.disk) });
    register({ conditions: () => backlogConditions(options.storeId, host.stats()) });
    registerForMigration(new LogTimeObserver(host, this.logClock));
    registerForMigration(new PeerSelector(context));
    register(new LogTimeMonitor(this.logClock, ports.log));

    // Joining the cluster and following its config
    this.layouts = register(new LayoutAgreement(context));
    register(new FirstConfig({ ...context, layouts: this.layouts, store: options, formatMax: format.max }));
    registerForMigration(new UpgradeDriver({ ...context, format }));
    serveUpgrades({ ...context, format, changes });
    this.joinCheck = new JoinCheck(context, forwarding);
    register(
      new Bootstrapper({
        ...context,
        bootstrap: options.bootstrap,
        joinCheck: this.joinCheck,
        random: ports.random.fork('cluster id'),
        configNumber: () => holder.config.number,
        adopt: adoptClusterId,
      }),
    );
    registerForMigration(
      new ConfigSubscriber({
        ...context,
        holder,
        peers: () => [...host.connectedPeers()].map((peer) => peer.storeId),
      }),
    );
    this.authorizer = registerForMigration(
      new Authorizer(context, {
        holder,
        commitFailed,
        latestConfig: (done) => latestConfig(admin, () => done(undefined), done),
        onChange: () => polls.recheck(),
      }),
    );
    serveAuth({ ...context, authorizer: this.authorizer, changes });
    const { storeId, incarnation, address, addressVersion, zone, region, node } = options;
    const self = { storeId, incarnation, address, addressVersion, zone, region, node };
    registerForMigration(new Registrar({ ...context, self, format, onFatal: options.onFatal }));

    // Placement of shards, leaders and replicas
    const replicas = registerForMigration(
      new ReplicaReconciler({ ...context, history: (from, done) => configHistory(admin, from, done) }),
    );
    this.moves = registerForMigration(
      new Moves({
        ...context,
        random: ports.random.fork('moves'),
        tuning: { ...moveTuning, ...options.moveTuning },
      }),
    );
    const copiedBytes = (): number => this.moves.progress().reduce((sum, { bytes }) => sum + bytes, 0);
    registerForMigration(new Migration({ ...context, changes, copiedBytes }));
    const movesAdmin = new MovesAdmin(context, () => this.moves.progress());
    const splits = registerForMigration(new SplitDriver(context));
    register(new MapChangeDriver(context));
    // Transfer leadership first: a replica cannot take over while it has an unapplied membership change.
    register(new LeaderPlacementDriver({ ...context, proven, stamps: this.logClock }));
    register(
      new MemberDriver({ ...context, mayRestartRebuild: (gid) => this.integrity.mayRestartRebuild(gid) }),
    );
    register(new LearnerDriver(context));
    servePlacedPrefixes(context);
    serveLeaderTransfers(context);
    serveDrainPlans(context, reports);
    register(new ScaleLeases(context));

    // Maintenance
    this.integrity = register(
      new Integrity({
        ...context,
        forwarding,
        tuning: { ...integrityTuning, ...options.integrityTuning },
        replace: (params, done) => admin.execute({ method: 'replace', params }, done),
        reconcileReplicas: () => replicas.reconcile(),
        commitFailed,
      }),
    );
    register(
      new RepairDriver({
        ...context,
        proven,
        survey: reports,
        propose: (command) => changes.decided(command),
      }),
    );
    this.evidence = register(
      new Evidence({
        ...context,
        keys,
        proven,
        logTime,
        audit: this.authorizer.audit,
        propose: (command) => changes.decided(command),
        commitFailed,
      }),
    );
    const compaction = register(new CompactionDriver(context, commitFailed));
    serveCompactions({ ...context, compaction, changes });
    register(new MergeMonitor(context));
    ports.stateCompactor?.setScheduler?.(mergeScheduler(host.background, now));
    // The mark of an abandoned backup blocks a move until it expires.
    const expiry = registerForMigration(new ExpiryDriver({ ...context, nowStamp: logTime }));
    register(new SessionEvictor(context));
    const tiering = register(
      new Tiering(context, {
        durableConfig: () => holder.durableNumber,
        logTime,
        forwarding,
        changes,
        reports,
      }),
    );

    // Clients. Reads that have waited are repeated before the router sends the replies of the turn.
    const waitingReads = register(new WaitingReads({ ...context, expiry }));
    const intentWaits = register(new IntentWaits(context, logTime));
    this.clients = register(clients);
    const afterSteps = (): void => {
      waitingReads.endTurn();
      intentWaits.endTurn();
      clients.flush();
    };
    const busyMs = options.busyMs ?? ((): number => 0);
    const admission = register(
      new Admission({
        ...context,
        afterSteps,
        busyMs,
        replicas: () => context.host.replicas(),
      }),
    );
    const sampler = new KeySampler(context);
    const requests = new RequestSampler(context);
    const pins = register(new PinRegistry(context));
    const shares = register(new GroupShares(context, logTime));
    this.service = register(
      new RpcService({
        ...context,
        admission,
        lockBudget: new LockBudget(shares, logTime),
        waitingReads,
        intentWaits,
        coldReads: tiering.reads,
        recalls: tiering.recalls,
        pins,
        logTime,
        observer: sampler,
        requests,
        stampFeeds: (connection, replica, entry) => polls.stamp(connection, replica, entry),
        throttle: this.moves.throttle,
        shardCount,
        knownShards: () => shardCountAfterSplits(holder.config),
      }),
    );
    this.rangeCaches = options.rangeCache && new RangeCachePool(options.rangeCache);
    if (this.rangeCaches !== undefined) register(new RangeCacheDriver(context, this.rangeCaches));
    const relay = register(new ClientRelay(context, acceptClient));
    this.transactions = register(new TransactionRecovery(context, logTime));
    const feedBudget = new FeedBudget(shares);
    const polls = register(new PollService({ ...context, logTime, coldReads: tiering.reads, feedBudget }));
    register(new LockWaitService(context));
    register(new KeyQueueService(context));
    register(new WatchPolicyDriver(context, feedBudget));
    const holds = register(new WriteHolds(context));
    new BackupService({ ...context, logTime, holds, coldReads: tiering.reads }).serve();
    register(new ImageLimiter(context));
    const journals = register(new JournalService({ ...context, logTime, holds }));
    register(new JournalLimiter(context));
    new PinService({ ...context, logTime, holds, pins }).serve();

    // Monitoring and administration
    this.loads = register(new LoadMeter(host, now));
    const work = (): number => this.loads.work;
    const loadRecorder = register(
      new LoadRecorder({
        ...ports,
        storage: ports.loadHistory,
        diskFullBytes: options.tuning?.diskFullBytes ?? hostTuning.diskFullBytes,
        work,
        busyMs,
      }),
    );
    const spikes = register(new SpikeDetector({ now, work, expectedWork: () => loadRecorder.expectedWork }));
    this.moveStalls = register(new MoveStallDetector(() => this.moves.progress(), now));
    this.health = registerForMigration(new Health(host, now));
    const lag = register(new FollowerLag(host, ports.logStore, now));
    const copies = register(
      new CopyLimits(now, {
        move: () => this.moves.limit(),
        split: () => splits.limit(),
        snapshot: () => snapshotLimit(host),
      }),
    );
    const vitals = register(
      new VitalsCollector(context, {
        copies,
        logClock: this.logClock,
        readMs: () => this.service.stats.readMs,
        conditions: [
          () => lifecycle.conditions(),
          () => restoreConditions(host, context.config()),
          ...(options.conditionSources ?? []),
          () => lineageConditions(options.storeId, ports.links.peers()),
        ],
      }),
    );
    const counters = (): StoreCounters =>
      collectCounters({ stats: this.service.stats, nowMs: now(), process: options.processUsage?.() });
    const traffic = register(
      new TrafficRecorder({
        now,
        counters,
        measure: () => ({ ...vitals.latencies(), operations: this.loads.operations(config()) }),
      }),
    );
    const operations = register(
      new RecentOperations(now, () => {
        const { reads, writes } = this.service.stats;
        const { committed, multiShard = 0, crossGroup = 0 } = this.transactions.counts;
        return {
          reads,
          writes,
          commits: committed,
          multiShardCommits: multiShard,
          crossGroupCommits: crossGroup,
        };
      }),
    );
    const deferrals = register(new Deferrals(context.now));
    const { rebalance } = register(
      new Balancing(context, {
        loads: this.loads,
        busyMs,
        surveyStores: reports,
        deferrals,
        propose: (command) => changes.decided(command),
      }),
    );
    const splitCoordinator = register(
      new SplitCoordinator(context, { changes, rebalance, deferrals, surveyStores: reports }),
    );
    const splitFinder = register(
      new SplitFinder(context, {
        sampler,
        busyMs,
        request: (split, done) => splitCoordinator.request(split, 0, done),
      }),
    );
    register({ storeStats: () => ({ standby: standbyStats(context, this.logClock) }) });
    serveTagLoad(context, requests);
    serveDiskUse(context);
    this.queueMeter = register(new QueueMeter(context, logTime));
    this.queueListing = new QueueListing(context, this.queueMeter);
    this.history = new HistoryAdmin(context, loadRecorder, traffic, operations);
    this.status = new StatusAdmin(context, {
      report: () => ({
        users: admission.accounts.loads,
        unsplit: splitFinder.unsplit(),
        lagging: lag.report(),
        standby: standbyReport(context, this.logClock),
        lastPointMs: journals.storeStats().journals.lastPointMs,
        ...makeReport({
          storeId,
          host,
          vitals: vitals.collect(),
          loads: this.loads,
          health: this.health,
          stuck: this.moveStalls.stuck(),
          hasSpike: spikes.hasSpike,
        }),
      }),
      usage: () => collectUsage(host, counters()),
      proven,
      moves: movesAdmin.survey,
      tierStatus: (done) => tiering.admin.status(done),
    });

    admin.assertComplete();
    clients.assertComplete();
  }
}
