import { backoffMs } from '@flotilla/base';
import { localBytesOf, ShardState, type ShardStatus } from '@flotilla/kv';
import type { Random } from '@flotilla/ports';
import { type GroupTierStatus, type TieringConfig, TierStep } from '@flotilla/wire';
import { type DataReplica, isLedGroup, ledGroups } from '../node/data-replicas.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { Claims } from './claims.ts';
import type { TierContext } from './context.ts';
import { commit } from './group-steps.ts';
import { Pass } from './pass.ts';
import { runTierTask, type TaskResult } from './task.ts';
import type { ValueReader } from './value-reader.ts';

const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 10_000;
/** Samples are taken this often within the shortest age of a rule, down to the minimum interval. */
const SAMPLES_PER_AGE = 4;
const SAMPLE_INTERVAL_MS_MIN = 1_000;

/** A collector's request to empty objects that are small or mostly unreferenced. */
export interface Relocation {
  readonly id: number;
  readonly objects: ReadonlySet<string>;
}

/** What this store knows about a group during one term as its leader. */
interface LedGroup {
  readonly replica: DataReplica;
  readonly term: number;
  /** The last complete pass over each shard. A move or a split changes the epoch, and needs another pass. */
  readonly passed: Map<number, { readonly epoch: number; readonly run: number }>;
  /** The periodic pass is due. */
  isDue: boolean;
  /** The applied index after the last periodic sample. */
  sampledIndex: number;
  sampleAtMs: number;
  relocation: Relocation | undefined;
  relocatedId: number | undefined;
  failures: number;
  retryAtMs: number;
  problem: string | undefined;
}

/** Samples the groups that this store leads, and runs their passes, one at a time. */
export class PassDriver {
  readonly #context: TierContext;
  readonly #reader: ValueReader;
  readonly #claims: Claims;
  readonly #random: Random;
  readonly #passes: PeriodicTask;
  /** The group that has waited longest for a pass comes first. */
  readonly #groups = new Map<DataReplica, LedGroup>();
  #pass: Pass | undefined;
  #run = 0;
  #rulesText = '';

  constructor(context: TierContext, reader: ValueReader, claims: Claims) {
    const { now, tuning, ports } = context;
    const { passIntervalMs, sampleIntervalMs } = tuning;
    this.#context = context;
    this.#reader = reader;
    this.#claims = claims;
    this.#random = ports.random.fork('tiering');
    // A store that restarts often must still make passes.
    this.#passes = new PeriodicTask(now, passIntervalMs, Math.min(passIntervalMs, sampleIntervalMs));
  }

  /** The number of the oldest config whose rules a pass may still act on. */
  get oldestConfig(): number {
    return this.#pass?.firstConfig ?? this.#context.config().number;
  }

  advance(tiering: TieringConfig): void {
    for (const group of this.#groups.values()) if (!this.#leads(group)) this.#groups.delete(group.replica);
    const isNewRun = tiering.run !== this.#run;
    const isPassDue = this.#passes.takeIfDue() && tiering.rules.length > 0;
    const rulesText = JSON.stringify(tiering.rules);
    const hasNewRules = rulesText !== this.#rulesText;
    this.#rulesText = rulesText;
    this.#run = tiering.run;
    for (const replica of ledGroups(this.#context.host.replicas())) {
      const group = this.#groupOf(replica);
      group.isDue ||= isPassDue;
      if (isNewRun) [group.failures, group.retryAtMs] = [0, 0];
      // A record has no age before its first sample, so a new rule must not wait for the next one.
      if (hasNewRules) group.sampleAtMs = 0;
      const isSampleDue = this.#context.now() >= group.sampleAtMs;
      if (isSampleDue && replica.applied.index !== group.sampledIndex) this.#sample(group, tiering);
    }
    this.#startNext();
  }

  /** Starts the relocation unless it is known, and returns whether it has ended. */
  relocate(replica: DataReplica, relocation: Relocation): boolean {
    const group = this.#groupOf(replica);
    if (group.relocatedId === relocation.id) return true;
    if (group.relocation?.id !== relocation.id) group.relocation = relocation;
    this.#startNext();
    return false;
  }

  statusOf(replica: DataReplica): GroupTierStatus {
    const tiering = this.#context.tiering();
    const group = tiering && this.#groupOf(replica);
    const pass = this.#pass?.options.replica === replica ? this.#pass : undefined;
    const shards = [...replica.machine.shards()];
    const serving = shards.filter(({ state }) => state === ShardState.serving);
    // A shard that arrives has not necessarily had its pass at the source.
    const arriving = isRequested(tiering)
      ? shards.find(({ state }) => state === ShardState.importing)
      : undefined;
    const isFinished =
      group !== undefined && arriving === undefined && this.#unfinished(group, tiering).length === 0;
    return {
      gid: replica.group.gid,
      localBytes: serving.reduce((sum, status) => sum + localBytesOf(status), 0),
      coldBytes: serving.reduce((sum, { coldBytes = 0 }) => sum + coldBytes, 0),
      finishedRun: (isFinished ? tiering?.run : tiering?.collection?.run) ?? 0,
      shardsDone: pass?.shardsDone ?? 0,
      shardsTotal: pass?.options.shards.length ?? 0,
      problem: group?.problem ?? (arriving && `shard ${arriving.shard} is moving`),
    };
  }

  #leads({ replica, term }: LedGroup): boolean {
    return (
      isLedGroup(replica) &&
      this.#context.host.replica(replica.group.gid) === replica &&
      replica.raft.term === term
    );
  }

  #groupOf(replica: DataReplica): LedGroup {
    const { term } = replica.raft;
    const known = this.#groups.get(replica);
    if (known?.term === term) return known;
    const group: LedGroup = {
      replica,
      term,
      passed: new Map(),
      isDue: false,
      sampledIndex: 0,
      sampleAtMs: 0,
      relocation: undefined,
      relocatedId: undefined,
      failures: 0,
      retryAtMs: 0,
      problem: undefined,
    };
    this.#groups.set(replica, group);
    return group;
  }

  #sample(group: LedGroup, { rules }: TieringConfig): void {
    const { now, tuning } = this.#context;
    const { replica } = group;
    // For an age of zero, the sample of the pass is enough.
    const intervals = rules.flatMap(({ afterMs = 0 }) =>
      afterMs === 0 ? [] : Math.max(SAMPLE_INTERVAL_MS_MIN, afterMs / SAMPLES_PER_AGE),
    );
    group.sampleAtMs = now() + Math.min(tuning.sampleIntervalMs, ...intervals);
    runTierTask(this.#context, commit(this.#context, replica, { step: TierStep.sample }), ({ ok }) => {
      if (ok) group.sampledIndex = replica.applied.index;
    });
  }

  /** The shards that the requested run has yet to cover. */
  #unfinished(group: LedGroup, tiering: TieringConfig | undefined): ShardStatus[] {
    if (!isRequested(tiering)) return [];
    return servingShards(group).filter(({ shard, epoch }) => {
      const passed = group.passed.get(shard);
      return passed?.epoch !== epoch || passed.run !== tiering?.run;
    });
  }

  #startNext(): void {
    const tiering = this.#context.tiering();
    if (tiering === undefined || this.#pass !== undefined) return;
    const nowMs = this.#context.now();
    for (const group of this.#groups.values()) {
      if (nowMs < group.retryAtMs || !this.#leads(group)) continue;
      const { relocation, isDue } = group;
      const shards =
        relocation !== undefined || isDue ? servingShards(group) : this.#unfinished(group, tiering);
      if (shards.length > 0 || relocation !== undefined) {
        this.#start(group, tiering.run, shards);
        return;
      }
      [group.failures, group.problem] = [0, undefined];
    }
  }

  #start(group: LedGroup, run: number, shards: readonly ShardStatus[]): void {
    const context = this.#context;
    const { replica, relocation } = group;
    const startedAtMs = context.now();
    const pass = new Pass(context, {
      replica,
      shards: shards.map(({ shard }) => shard),
      sparseObjects: relocation?.objects,
      reader: this.#reader,
      claims: this.#claims,
      random: this.#random,
    });
    const isWanted = (): boolean => this.#leads(group) && context.tiering()?.run === run;
    const ended = (result: TaskResult<void>): void => {
      this.#pass = undefined;
      if (result.ok && relocation !== undefined) {
        group.relocatedId = relocation.id;
        if (group.relocation === relocation) group.relocation = undefined;
      } else if (result.ok) {
        group.isDue = false;
        context.counters.lastPassMs = context.now() - startedAtMs;
        for (const { shard, epoch } of shards)
          if (!pass.skipped.has(shard)) group.passed.set(shard, { epoch, run });
      }
      if (isWanted()) this.#setProblem(group, result.ok ? [...pass.skipped.values()][0] : result.problem);
      context.timers.soon(() => {
        if (!context.isStopped()) this.#startNext();
      });
    };
    this.#pass = pass;
    this.#groups.delete(replica);
    this.#groups.set(replica, group);
    runTierTask(context, pass.run(), ended, isWanted);
  }

  #setProblem(group: LedGroup, problem: string | undefined): void {
    const { log, now } = this.#context;
    if (problem !== undefined && group.problem === undefined)
      log.log('info', 'tier-pass-delayed', { gid: group.replica.group.gid, why: problem });
    group.problem = problem;
    group.retryAtMs =
      problem === undefined ? 0 : now() + backoffMs(group.failures, RETRY_MS_MIN, RETRY_MS_MAX);
    group.failures = problem === undefined ? 0 : group.failures + 1;
  }
}

/**
 * Whether the operator has requested a run that has not finished. A collection is recorded with a run only after all
 * groups have finished it, so a later leader need not repeat it.
 */
export function isRequested(tiering: TieringConfig | undefined): boolean {
  return tiering !== undefined && tiering.run > (tiering.collection?.run ?? 0);
}

function servingShards({ replica }: LedGroup): ShardStatus[] {
  return [...replica.machine.shards()].filter(({ state }) => state === ShardState.serving);
}
