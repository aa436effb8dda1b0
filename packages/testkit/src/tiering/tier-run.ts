import { EMPTY_BYTES, must, type Prng } from '@flotilla/base';
import { AWAITED_MS, DataGroup } from '@flotilla/kv';
import {
  type AdminMethod,
  type AdminParams,
  type AdminResults,
  type ClusterConfig,
  objectDeadline,
  type TierStatus,
} from '@flotilla/wire';
import { CheckFailure } from '../checkers/failure.ts';
import type { SimCluster } from '../sim-cluster.ts';
import type { Recorder } from '../workload/recorder.ts';
import type { SimClient } from '../world/sim-client.ts';
import { ArchiveWorker } from './archive-worker.ts';
import { DESTINATION } from './tier-operator.ts';
import type { TierShape } from './tier-shape.ts';

/** The time limit of each phase. */
const LIVENESS_MS = 30_000;
const REQUEST_MS = 5_000;
const RETRY_MS = 100;
const plan = false;

/** Starts tiered storage in a simulated cluster, and checks at the end that all its passes complete. */
export class TierRun {
  readonly #cluster: SimCluster;
  readonly #shape: TierShape;
  readonly #client: SimClient;
  #dueMs = 0;

  constructor(cluster: SimCluster, shape: TierShape) {
    this.#cluster = cluster;
    this.#shape = shape;
    this.#client = cluster.addClient('tiers');
  }

  /** Makes all values eligible. */
  enable(): void {
    this.#begin();
    this.#request('tierInit', { plan, destination: DESTINATION });
    this.#request('tierSet', { plan, prefix: '', afterMs: 0 });
  }

  /** Starts the archive workload and the faults of the object store. */
  startLoad(random: Prng, recorder: Recorder): ArchiveWorker {
    this.#cluster.world.objects.faults = this.#shape.faults;
    const worker = new ArchiveWorker(this.#cluster.addClient('archive'), random, recorder);
    worker.start();
    return worker;
  }

  /** Recalls everything, waits for the collection, offloads everything again and lets the groups become idle. No call or move may be open. */
  finish(): void {
    const { time } = this.#cluster.world;
    const awaitedUntilMs = time.monoMs() + AWAITED_MS;
    this.enable();
    this.#recallAll();
    this.#expectNoFalseAlarm();
    this.#collect();
    // A pass skips the values that the last commands asked for.
    time.advance(Math.max(0, awaitedUntilMs - time.monoMs()));
    this.#offloadAll();
    this.#expectNoFalseAlarm();
    this.#pause();
    this.#cluster.world.events.tell('all passes of tiering have ended');
  }

  #recallAll(): void {
    this.#begin();
    this.#awaitPass(this.#request('tierRecall', { plan, prefix: '' }).configNumber);
    const bytes = this.#coldBytes();
    if (bytes > 0) this.#fail(`${bytes} bytes are still cold after a complete recall`);
  }

  /**
   * Checks that unreferenced objects are collected. After a clock step, a deadline can be far ahead of the slowest
   * clock. Such an object may stay.
   */
  #collect(): void {
    const { world, stores } = this.#cluster;
    world.time.advance(this.#shape.tuning.uploadLifeMs ?? 0);
    const wallMs = Math.min(...stores.map(({ clock }) => clock.wallMs()));
    const unused = (): string[] => {
      const used = new Set([...world.references.references()].map(({ object }) => object));
      return [...world.objects.present].filter((id) => objectDeadline(id) < wallMs && !used.has(id));
    };
    if (!world.waitFor(() => unused().length === 0, LIVENESS_MS, RETRY_MS))
      this.#fail(`the unreferenced objects ${unused().join(', ')} remain after ${LIVENESS_MS / 1000} s`);
  }

  #offloadAll(): void {
    this.#begin();
    this.#request('tierSet', { plan, prefix: '', afterMs: 0 });
    const { groups } = this.#awaitPass(this.#request('tierRun', { plan }).configNumber);
    this.#expectNoCandidates();
    const bytes = this.#coldBytes();
    const reported = groups.reduce((sum, { coldBytes }) => sum + coldBytes, 0);
    if (reported !== bytes) this.#fail(`the status reports ${reported} cold bytes instead of ${bytes}`);
    this.#begin();
    const verified = this.#verify();
    if (verified < bytes) this.#fail(`the verification covered ${verified} of ${bytes} cold bytes`);
  }

  /**
   * Stops passes and collections. Every pass and every sweep writes a sample. No pass starts without rules, and no
   * sweep without a listing.
   */
  #pause(): void {
    this.#begin();
    this.#request('tierUnset', { plan, prefix: '' });
    this.#cluster.world.objects.answersListings = false;
  }

  /**
   * Checks that the cluster reports neither a conflict nor a missing object. A run has one history, and loses no
   * object. A conflict stays in the config.
   */
  #expectNoFalseAlarm(): void {
    const claim = this.#config.extensions?.tierClaim;
    if (claim?.conflictEpoch !== undefined) this.#fail('the cluster took its own marker for that of a copy');
    const { missingObjects = 0 } = this.#request('tierStatus', {});
    if (missingObjects > 0) this.#fail(`the status reports ${missingObjects} missing objects`);
  }

  #expectNoCandidates(): void {
    const rules = [{ prefix: '', afterMs: 0 }];
    for (const { node } of this.#cluster.stores) {
      for (const { machine, isServing } of node?.host.replicas() ?? []) {
        if (!isServing || !(machine instanceof DataGroup)) continue;
        for (const { shard } of machine.shards()) {
          const slice = { shard, cursor: EMPTY_BYTES, bytesMax: Number.MAX_SAFE_INTEGER };
          const count = machine.tier.candidates(slice, rules, machine.newestTime)?.candidates.length ?? 0;
          if (count > 0) this.#fail(`a complete pass left ${count} values of shard ${shard} local`);
        }
      }
    }
  }

  /** Returns the bytes that were verified. */
  #verify(): number {
    const shards = [...this.#cluster.world.references.references()].map(({ shard }) => shard);
    let verified = 0;
    for (const shard of new Set(shards)) {
      for (let cursor: Uint8Array | undefined = EMPTY_BYTES; cursor !== undefined;) {
        const check: AdminResults['verifyCold'] = this.#request('verifyCold', { shard, cursor });
        const [problem] = check.problems;
        if (problem !== undefined) this.#fail(`the verification found ${problem.object} ${problem.kind}`);
        verified += check.bytes;
        cursor = check.more ? check.next : undefined;
      }
    }
    return verified;
  }

  #coldBytes(): number {
    const records = [...this.#cluster.world.references.references()].filter(
      ({ holder }) => holder === 'record',
    );
    return records.reduce((sum, { length }) => sum + length, 0);
  }

  #awaitPass(run: number): TierStatus {
    for (;;) {
      const status = this.#request('tierStatus', {});
      const open = status.groups.filter(({ finishedRun }) => finishedRun < run);
      if (open.length === 0 && status.groups.length === this.#config.groups.length) return status;
      this.#wait(`the pass did not finish: ${JSON.stringify({ open, unreachable: status.unreachable })}`);
    }
  }

  #request<M extends AdminMethod>(method: M, params: Omit<AdminParams[M], 'requestId'>): AdminResults[M] {
    const { core } = this.#client;
    const full = { requestId: core.requestId(), ...params } as AdminParams[M];
    for (;;) {
      let result: AdminResults[M] | undefined;
      let problem: string | undefined;
      core.admin(method, full, core.deadlineMs(REQUEST_MS), (call) => {
        result = call.result;
        problem = call.failure?.message ?? '';
      });
      this.#cluster.world.waitFor(() => problem !== undefined, 2 * REQUEST_MS);
      if (result !== undefined) return result;
      this.#wait(`${method} did not succeed (${problem})`);
    }
  }

  get #config(): ClusterConfig {
    return must(this.#cluster.newestConfig(), 'a config');
  }

  #begin(): void {
    this.#dueMs = this.#cluster.world.time.monoMs() + LIVENESS_MS;
  }

  /** Pauses before the next attempt, or fails if the time is up. */
  #wait(problem: string): void {
    const { time } = this.#cluster.world;
    if (time.monoMs() >= this.#dueMs) this.#fail(`after ${LIVENESS_MS / 1000} s, ${problem}`);
    time.advance(RETRY_MS);
  }

  #fail(message: string): never {
    throw new CheckFailure('tiering', message, this.#cluster.describe());
  }
}
