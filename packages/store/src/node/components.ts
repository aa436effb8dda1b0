import { LoadMeter } from '../admin/load-meter.ts';
import { MoveWatch } from '../admin/move-watch.ts';
import { AdminRouter } from '../admin/router.ts';
import { VitalsCollector } from '../admin/status/vitals-collector.ts';
import type { ConfigHolder } from '../config-holder.ts';
import { Founder } from '../drivers/founder.ts';
import { LogTimeMonitor } from '../drivers/log-time-monitor.ts';
import { ReplicaKeeper } from '../drivers/replica-keeper.ts';
import { ConfigSubscriber } from '../drivers/subscriber.ts';
import { Forwarding } from '../forwarding.ts';
import { Health } from '../health.ts';
import { Integrity } from '../integrity/integrity.ts';
import { integrityTuning } from '../integrity/tuning.ts';
import { lineageConditions } from '../lineage/conflicts.ts';
import { moveTuning } from '../moves/move-tuning.ts';
import { Moves } from '../moves/moves.ts';
import { LeaderPlacementDriver } from '../placement/leader-placement-driver.ts';
import { serveAdminFrame } from '../rpc/admin-frame.ts';
import { RpcService } from '../rpc/service.ts';
import { sessionIssuer } from '../rpc/session-issuer.ts';
import { Stamps } from '../stamps.ts';
import { StoreFormat } from '../upgrade/store-format.ts';
import { UpgradeDriver } from '../upgrade/upgrade-driver.ts';
import type { StoreContext } from './context.ts';
import { PeerSelector } from './peer-selector.ts';

export interface ComponentOptions {
  readonly holder: ConfigHolder;
  readonly shardCount: () => number;
  /** Persists the cluster ID of an empty store, then calls back. */
  readonly adoptClusterId: (clusterId: string, done: () => void) => void;
  readonly commitFailed: (cause: Error) => void;
}

/** Creates a store's components and connects them. It has no state or behaviour of its own. */
export class StoreComponents {
  readonly logClock: Stamps;
  readonly format: StoreFormat;
  readonly moves: Moves;
  readonly service: RpcService;
  readonly forwarding: Forwarding;
  readonly integrity: Integrity;

  readonly peers: PeerSelector;
  readonly bootstrapper: Founder;
  readonly subscriber: ConfigSubscriber;
  readonly replicas: ReplicaKeeper;
  readonly leaderPlacement: LeaderPlacementDriver;
  readonly upgrades: UpgradeDriver;

  readonly health: Health;
  readonly loads: LoadMeter;
  readonly moveStalls: MoveWatch;
  readonly logTime: LogTimeMonitor;
  readonly vitals: VitalsCollector;
  readonly admin: AdminRouter;

  constructor(context: StoreContext, { holder, shardCount, adoptClusterId, commitFailed }: ComponentOptions) {
    const { ports, options, host, now } = context;
    this.logClock = new Stamps(ports.clock, ports.links, ports.rare);
    this.format = new StoreFormat(options.storageFormat, options.formatMax);
    this.moves = new Moves({
      ...context,
      random: ports.random.fork('moves'),
      tuning: { ...moveTuning, ...options.moveTuning },
    });
    this.service = new RpcService({
      ...context,
      stamps: this.logClock,
      throttle: this.moves.throttle,
      wallMs: () => ports.clock.wallMs(),
      newSession: sessionIssuer(context, this.logClock),
      config: () => ({ number: holder.config.number, encoded: holder.encoded }),
      shardCount,
      onAdmin: (connection, body) => serveAdminFrame(this.admin, connection, body),
    });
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

    // Membership and placement
    this.peers = new PeerSelector(context);
    this.bootstrapper = new Founder({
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
    this.replicas = new ReplicaKeeper(context);
    this.leaderPlacement = new LeaderPlacementDriver({ ...context, stamps: this.logClock });
    this.upgrades = new UpgradeDriver({ ...context, format: this.format });

    // Monitoring and administration
    this.health = new Health(host, now);
    this.loads = new LoadMeter(host, now);
    this.moveStalls = new MoveWatch(() => this.moves.progress(), now);
    this.logTime = new LogTimeMonitor(this.logClock, ports.log);
    this.vitals = new VitalsCollector(context, {
      logClock: this.logClock,
      readMs: () => this.service.figures.readMs,
      conditions: [
        () => this.integrity.conditions(),
        () => this.upgrades.conditions(),
        () => this.logTime.conditions(),
        ...(options.conditionSources ?? []),
        () => lineageConditions(options.storeId, ports.links.peers()),
      ],
    });
    this.admin = new AdminRouter({
      ...context,
      format: this.format,
      forwarding: () => this.forwarding,
      integrity: this.integrity,
      health: this.health,
      loads: this.loads,
      watch: this.moveStalls,
      moves: () => this.moves.progress(),
      vitals: () => this.vitals.collect(),
    });
  }
}
