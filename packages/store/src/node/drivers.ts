import type { ClusterConfig } from '@flotilla/wire';
import { ImageLimiter } from '../backup/image-limiter.ts';
import { FirstConfig } from '../bootstrap/first-config.ts';
import { Registrar } from '../bootstrap/registrar.ts';
import { AutoRebalance } from '../placement/auto-rebalance.ts';
import { LearnerDriver } from '../placement/learner-driver.ts';
import { MemberDriver } from '../placement/member-driver.ts';
import type { StoreComponents } from './components.ts';
import type { StoreContext } from './context.ts';
import { LogTimeObserver } from './log-time-observer.ts';

/** A component with periodic work. */
export interface Driver {
  tick(): void;
}

/** Returns a store's drivers in the order in which they run on each tick. */
export function createDrivers(context: StoreContext, components: StoreComponents): readonly Driver[] {
  const { options, host, config, now } = context;
  const { storeId, incarnation, address, addressVersion, zone, region } = options;
  const self = { storeId, incarnation, address, addressVersion, zone, region };
  const { logClock, format, integrity, admin } = components;
  return [
    new LogTimeObserver(host, logClock),
    components.peers,
    components.logTime,
    new FirstConfig({ ...context, store: options, formatMax: format.max }),
    components.upgrades,
    components.bootstrapper,
    components.subscriber,
    components.authorizer,
    new Registrar({ ...context, self, format }),
    components.moves,
    components.splits,
    // Transfer leadership first: a replica cannot take over while it has an unapplied membership change.
    components.leaderPlacement,
    new MemberDriver({ ...context, mayRestartRebuild: (gid) => integrity.mayRestartRebuild(gid) }),
    new LearnerDriver(context),
    integrity,
    components.repair,
    components.compaction,
    components.merges,
    components.expiry,
    components.waitingReads,
    components.relay,
    components.transactions,
    components.service.polls,
    components.service.backups,
    new ImageLimiter(context),
    components.loads,
    components.loadRecorder,
    components.spikes,
    components.moveStalls,
    components.health,
    components.vitals,
    new AutoRebalance({
      now,
      isDue: () => host.replica(0)?.isServing === true && mayBalance(config()),
      balance: (done) => admin.balance(done),
    }),
  ];
}

function mayBalance({ policy, shards }: ClusterConfig): boolean {
  return policy.auto && shards.every(({ intent }) => intent === undefined);
}
