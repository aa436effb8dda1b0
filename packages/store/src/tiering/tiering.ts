import { formatRoundedDuration } from '@flotilla/base';
import type { StatusProblem, TieringConfig } from '@flotilla/wire';
import type { Forwarding } from '../admin/forwarding.ts';
import { Relay } from '../admin/relay.ts';
import type { FeatureContext } from '../node/context.ts';
import { ledGroups } from '../node/data-replicas.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import { Claims } from './claims.ts';
import { ColdReads } from './cold-reads.ts';
import { Collector } from './collector.ts';
import type { TierContext } from './context.ts';
import { Destination } from './destination.ts';
import { lossOf } from './findings.ts';
import { GroupService } from './group-service.ts';
import type { TierReport } from './messages.ts';
import { PassDriver } from './pass-driver.ts';
import { Recalls } from './recall.ts';
import { TierCounters, type TierStats } from './stats.ts';
import { TierAdmin, type TierAdminOptions } from './tier-admin.ts';
import { tierTuning } from './tuning.ts';
import { ValueCache } from './value-cache.ts';
import { ValueReader } from './value-reader.ts';

const ADVANCE_MS = 200;
const UPKEEP_MS = 1_000;
/** Concurrent reads of passes and of `verifyCold`. */
const BACKGROUND_REQUESTS_MAX = 16;
/** The status shows an outage from this length on, and for this long after its last failed request. */
const OUTAGE_MS = 15_000;
/** How long the status shows a lost value. */
const LOSS_MS = 600_000;

export interface TieringOptions extends Pick<TierAdminOptions, 'reports' | 'changes'> {
  readonly logTime: () => number;
  /** The number of the last config that this store has persisted. */
  readonly durableConfig: () => number;
  readonly forwarding: Forwarding;
}

/** Tiered storage in one store. It does nothing until the config names a destination. */
export class Tiering {
  readonly reads: ColdReads;
  readonly recalls: Recalls;
  readonly admin: TierAdmin;
  readonly #context: TierContext;
  readonly #cache: ValueCache;
  readonly #claims: Claims;
  readonly #passes: PassDriver;
  readonly #collector: Collector;
  readonly #advance: PeriodicTask;
  readonly #upkeep: PeriodicTask;
  #isOn = false;
  #loss: { readonly why: string; readonly atMs: number } | undefined;

  constructor(
    store: FeatureContext,
    { logTime, durableConfig, forwarding, reports, changes }: TieringOptions,
  ) {
    const tiering = (): TieringConfig | undefined => store.config().extensions?.tiering;
    const context: TierContext = {
      ...store,
      tuning: { ...tierTuning, ...store.options.tierTuning },
      tiering,
      logTime,
      destination: new Destination(store, () => tiering()?.destination),
      counters: new TierCounters(),
      reportLoss: (why) => this.#reportLoss(why),
    };
    const relay = new Relay({ ...store, forwarding });
    const reader = new ValueReader(context, BACKGROUND_REQUESTS_MAX);
    this.#context = context;
    this.#cache = new ValueCache(context);
    this.#claims = new Claims(context);
    this.#passes = new PassDriver(context, reader, this.#claims);
    this.reads = new ColdReads(context, this.#cache);
    this.recalls = new Recalls(context, this.#cache);
    const groups = new GroupService(context, relay, this.#passes, reader);
    const ownReport = (): TierReport => this.#report();
    const oldestConfig = (): number => Math.min(durableConfig(), this.#passes.oldestConfig);
    this.admin = new TierAdmin(context, {
      relay,
      admin: store.admin,
      surveys: store.surveys,
      changes,
      groups,
      ownReport,
      oldestConfig,
      reports,
    });
    this.#collector = new Collector(context, groups, this.#claims, (done) => this.admin.status(done));
    this.#advance = new PeriodicTask(store.now, ADVANCE_MS);
    this.#upkeep = new PeriodicTask(store.now, UPKEEP_MS);
  }

  reconcile(): void {
    this.#advance.makeDue();
  }

  tick(): void {
    const tiering = this.#context.tiering();
    if (tiering === undefined) return;
    if (!this.#isOn) this.#context.options.onTiering?.();
    this.#isOn = true;
    if (this.#advance.takeIfDue()) {
      this.#passes.advance(tiering);
      this.#collector.advance(tiering);
      this.#claims.advance();
    }
    if (this.#upkeep.takeIfDue()) {
      this.#cache.expire();
    }
  }

  storeStats(): { readonly tiering?: TierStats } {
    const { tiering, counters, destination } = this.#context;
    if (tiering() === undefined) return {};
    const groups = this.#report().groups.map(({ status }) => status);
    return {
      tiering: {
        ...counters,
        ...this.#collector.findings,
        deletionSuspended: Number(this.#collector.suspension !== undefined),
        localBytes: groups.reduce((sum, { localBytes }) => sum + localBytes, 0),
        coldBytes: groups.reduce((sum, { coldBytes }) => sum + coldBytes, 0),
        unreferencedBytes: tiering()?.collection?.unreferencedBytes ?? 0,
        requests: destination.requests,
        failedRequests: destination.failedRequests,
      },
    };
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { coldReplyBytes: this.reads.waitingBytes };
  }

  conditions(): readonly StatusProblem[] {
    const { storeId, destination, now } = this.#context;
    const { outage } = destination;
    const { findings, suspension, lastingFailure } = this.#collector;
    const problems = [lossOf(findings), suspension, lastingFailure].filter(
      (problem) => problem !== undefined,
    );
    if (
      outage !== undefined &&
      outage.lastAtMs - outage.sinceMs >= OUTAGE_MS &&
      now() - outage.lastAtMs < OUTAGE_MS
    ) {
      problems.push({
        severity: 'warning',
        what: `store ${storeId} cannot use the object store`,
        evidence: `its requests have failed for ${formatRoundedDuration(now() - outage.sinceMs)}: ${outage.message}`,
        next: 'check the object store and the credentials of the store; calls that need a cold value fail meanwhile',
        command: 'flotilla tier status',
      });
    }
    if (this.#loss !== undefined && now() - this.#loss.atMs < LOSS_MS) {
      problems.push({
        severity: 'warning',
        what: `store ${storeId} has recently found a cold value missing or corrupt`,
        evidence: this.#loss.why,
        next: 'list the affected keys, then restore their objects or overwrite them',
        command: 'flotilla verify --cold',
      });
    }
    return problems;
  }

  #report(): TierReport {
    const groups = [...ledGroups(this.#context.host.replicas())].map((replica) => ({
      term: replica.raft.term,
      status: this.#passes.statusOf(replica),
    }));
    return { groups, collectionProblem: this.#collector.problem, findings: this.#collector.findings };
  }

  #reportLoss(why: string): void {
    const { counters, log, now } = this.#context;
    counters.corruptReads++;
    // One object holds thousands of values.
    if (this.#loss !== undefined && now() - this.#loss.atMs < UPKEEP_MS) return;
    log.log('error', 'cold-value-lost', { why });
    this.#loss = { why, atMs: now() };
  }
}
