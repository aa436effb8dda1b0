import { formatList, type StoreId } from '@flotilla/base';
import { type ControllerGroup, type RepairCommand, repairDelayMs } from '@flotilla/controller';
import type { Host } from '@flotilla/host';
import type { LogSink, PeerLinks } from '@flotilla/ports';
import type { ClusterConfig, GroupRecord, StatusProblem } from '@flotilla/wire';
import { formatGroups } from '../admin/findings/context.ts';
import { groupBytes, leaderReport, unavailableMembers } from '../admin/replicas-check.ts';
import type { StoreReport } from '../admin/status/report.ts';
import type { ProvenStores } from '../evidence/proven-stores.ts';
import { Downtime } from './downtime.ts';
import {
  type GroupHealth,
  holdsReplicas,
  isWidespreadOutage,
  type Obstacle,
  planRepairs,
} from './repair-plan.ts';

/** Surveys per repair delay. They find a store that is running but cannot be reached from this one. */
const SURVEYS_PER_DELAY = 10;
/** The longest interval between surveys once a store is overdue, since each starts only a few repairs. */
const OVERDUE_SURVEY_MS = 2_000;

type Reports = ReadonlyMap<StoreId, StoreReport>;

interface ActivePolicy {
  readonly config: ClusterConfig;
  readonly delayMs: number;
}

export interface RepairDriverOptions {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly links: PeerLinks;
  readonly log: LogSink;
  readonly proven: ProvenStores;
  readonly now: () => number;
  readonly survey: (done: (reports: Reports) => void) => void;
  readonly propose: (command: RepairCommand) => void;
}

/**
 * Self-repair, which runs on the controller's leader. Downtime is counted from zero in each term, after maintenance
 * and after a widespread outage, so a store always gets the full delay to return.
 */
export class RepairDriver {
  readonly #options: RepairDriverOptions;
  readonly #downtime = new Downtime();
  #term = 0;
  /** When the last survey ended, or when all stores were last connected. */
  #checkedAtMs = 0;
  #isSurveying = false;
  #problems: readonly StatusProblem[] = [];

  constructor(options: RepairDriverOptions) {
    this.#options = options;
  }

  /** Explains why replicas are not being rebuilt. */
  conditions(): readonly StatusProblem[] {
    return this.#problems;
  }

  tick(): void {
    const { host, now, survey } = this.#options;
    const active = this.#observe();
    // `Downtime` would take the interval of a resting store for a pause.
    if (active !== undefined) host.tickAfter();
    if (active === undefined || this.#isSurveying) return;
    const { config, delayMs } = active;
    const waitedMs = now() - this.#checkedAtMs;
    const hasWork = (): boolean => [...this.#overdue(active).keys()].some((id) => holdsReplicas(config, id));
    if (waitedMs < delayMs / SURVEYS_PER_DELAY && (waitedMs < OVERDUE_SURVEY_MS || !hasWork())) return;
    this.#isSurveying = true;
    survey((reports) => {
      this.#isSurveying = false;
      this.#checkedAtMs = now();
      this.#repair(reports);
    });
  }

  /** Updates the downtimes. Returns undefined unless a store is down or proven faulty, and this one may act on it. */
  #observe(): ActivePolicy | undefined {
    const { storeId, host, links, now } = this.#options;
    const replica = host.replica(0);
    if (replica?.isServing !== true || replica.raft.term !== this.#term) {
      this.#term = replica?.raft.term ?? 0;
      return this.#reset([]);
    }
    const { config } = replica.machine as ControllerGroup;
    const delayMs = repairDelayMs(config.policy);
    if (delayMs === undefined) return this.#reset([]);
    const down = config.stores
      .map((store) => store.storeId)
      .filter((id) => id !== storeId && !links.isUp(id));
    if (down.length === 0 && this.#options.proven(config).length === 0) return this.#reset([]);
    if (isWidespreadOutage(config, down)) return this.#reset([outageProblem(storeId, down)]);
    this.#downtime.observe(now(), down);
    // The next survey may be minutes away.
    if (this.#overdue({ config, delayMs }).size === 0) this.#problems = [];
    return { config, delayMs };
  }

  #reset(problems: readonly StatusProblem[]): undefined {
    this.#downtime.reset();
    this.#checkedAtMs = this.#options.now();
    this.#problems = problems;
  }

  #overdue({ config, delayMs }: ActivePolicy): ReadonlyMap<StoreId, number> {
    return new Map([
      ...this.#options.proven(config).map(({ storeId }) => [storeId, 0] as const),
      ...[...this.#downtime.byStore].filter(([, downMs]) => downMs >= delayMs),
    ]);
  }

  #repair(reports: Reports): void {
    const { log, propose } = this.#options;
    const active = this.#observe();
    if (active === undefined) return;
    const live = new Map([...reports].map(([storeId, { vitals }]) => [storeId, vitals]));
    for (const storeId of live.keys()) {
      this.#downtime.answered(storeId);
    }
    const overdue = this.#overdue(active);
    const healthOf = (group: GroupRecord): GroupHealth => groupHealth(group, reports);
    const { repairs, blocked } = planRepairs({ config: active.config, overdue, live, healthOf });
    this.#problems = [...blocked].map(([obstacle, gids]) => blockedProblem(obstacle, gids));
    for (const command of repairs) {
      const { gid, from, to, downMs } = command;
      log.log('warn', 'self-repair', { gid, from, to, downMs });
      propose(command);
    }
  }
}

function groupHealth(group: GroupRecord, reports: Reports): GroupHealth {
  const unavailable = unavailableMembers(group, { reports, isConnected: () => false });
  return {
    hasQuorum: leaderReport(group, reports) !== undefined && 2 * unavailable.length < group.replicas.length,
    bytes: groupBytes(group, reports),
  };
}

function outageProblem(observer: StoreId, down: readonly StoreId[]): StatusProblem {
  return {
    severity: 'advice',
    what: 'self-repair is suspended while more than a third of the stores are down',
    evidence: `the controller's leader, ${observer}, cannot reach ${formatList(down)}`,
    next: 'start those stores, or drain those that will not return',
    command: '',
  };
}

const obstacles: Readonly<Record<Obstacle, Pick<StatusProblem, 'evidence' | 'next'>>> = {
  quorum: { evidence: 'a new replica needs a leader and a quorum', next: 'start the stores that are down' },
  stores: { evidence: 'every other running store has a replica already or is draining', next: 'add a store' },
  space: { evidence: 'no other store has enough free disk space', next: 'add disk space or a store' },
  prefix: {
    evidence: 'any other store would take a placed prefix out of its regions',
    next: 'add a store there, or place the prefix again with flotilla placement and wait for its move',
  },
  policy: {
    evidence: 'the placement policy allows none of the running stores that have enough space',
    next: 'add a store where the policy allows it, or change the policy with flotilla placement',
  },
  domains: {
    evidence: 'on any other store, the loss of one node or zone would cost the quorum',
    next: 'add a store in another failure domain, or accept that risk with flotilla replace',
  },
};

function blockedProblem(obstacle: Obstacle, gids: readonly number[]): StatusProblem {
  const what = `self-repair cannot rebuild the missing replicas of ${formatGroups(gids)}`;
  return { severity: 'warning', what, ...obstacles[obstacle], command: '' };
}
