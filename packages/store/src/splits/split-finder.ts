import { EMPTY_BYTES, resultOf, runTask, type Task } from '@flotilla/base';
import { localBytesOf, ShardState } from '@flotilla/kv';
import { type AdminReply, limits } from '@flotilla/wire';
import { type Extent, holdsKey, type SplitRule } from '@flotilla/wire/internal/extent';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { Respond } from '../admin/replies.ts';
import type { StoreContext } from '../node/context.ts';
import { type DataReplica, isClosed, isLedGroup, ledGroups } from '../node/data-replicas.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import { Ascent, ascendingShare } from './ascent.ts';
import { HeatDetector } from './heat-detector.ts';
import type { KeySampler } from './key-sampler.ts';
import { divideRequests, medianSearch } from './median.ts';
import {
  HEAT_SHARDS_MAX,
  type SplitCause,
  splitBytesOf,
  splitsAutomatically,
  type UnsplitReason,
  unsplitReasons,
} from './policy.ts';
import type { SplitRequest } from './split-coordinator.ts';

const PERIOD_MS = 2_000;
/** How long a shortage of space, or the reason for not splitting a hot shard, is taken to last. */
const REASON_MS = 30_000;
/** A split copies the whole shard, which a smaller half is not worth. */
const SIZE_SHARE_MIN = 0.1;
/** A median is searched again when the size of its shard has changed by this share. */
const SIZE_CHANGE_MAX = 0.1;
const SAMPLE_SIZE_MIN = 50;

/** An open shard of a group that this store leads. It is not moving, and the config has its last split. */
interface Candidate {
  readonly replica: DataReplica;
  readonly shard: number;
  readonly depth: number;
  readonly extent: Extent;
  readonly bytes: number;
}

/** What is known about a shard above the size limit. */
interface LargeShard extends Candidate {
  readonly rule: SplitRule | undefined;
  /** When its last request was refused for lack of space. */
  noSpaceAtMs?: number | undefined;
}

interface Unsplit {
  readonly shard: number;
  readonly reason: UnsplitReason;
}

interface SplitFinderOptions {
  readonly sampler: KeySampler;
  readonly busyMs: () => number;
  readonly request: (request: SplitRequest, done: Respond) => void;
}

/** Finds the hot and large shards that this store leads, and where to divide them. It then requests their splits. */
export class SplitFinder {
  readonly #context: StoreContext;
  readonly #options: SplitFinderOptions;
  readonly #heat: HeatDetector;
  readonly #measurement: PeriodicTask;
  readonly #search: PeriodicTask;
  readonly #large = new Map<number, LargeShard>();
  #hot: (Unsplit & { readonly atMs: number }) | undefined;

  constructor(context: StoreContext, options: SplitFinderOptions) {
    this.#context = context;
    this.#options = options;
    this.#heat = new HeatDetector(context.options.busyWork);
    this.#measurement = new PeriodicTask(context.now, PERIOD_MS);
    this.#search = new PeriodicTask(context.now, PERIOD_MS);
  }

  reconcile(): void {
    this.#search.makeDue();
  }

  tick(): void {
    const { config, host, now, isStopped } = this.#context;
    if (!splitsAutomatically(config())) return;
    if (this.#measurement.takeIfDue()) {
      const all = [...ledGroups(host.replicas())].flatMap(({ machine }) => [...machine.loads()]);
      const loads = new Map(all.map((load) => [load.shard, load]));
      this.#heat.record({ atMs: now(), busyMs: this.#options.busyMs(), loads });
      this.#search.makeDue();
    }
    this.#search.runIfDue((done) =>
      runTask(this.#run(), { done, schedule: (step) => isStopped() || step() }),
    );
  }

  /** The shards that should split but cannot. */
  unsplit(): Unsplit[] {
    const { config, now } = this.#context;
    if (!splitsAutomatically(config())) return [];
    const reasons = new Map<number, UnsplitReason>();
    for (const candidate of this.#largeShards()) {
      const known = this.#large.get(candidate.shard);
      if (config().shards.length >= limits.shardCountMax) reasons.set(candidate.shard, 'shard-limit');
      else if (known?.depth !== candidate.depth) continue;
      else if (known.rule === undefined) reasons.set(known.shard, 'indivisible');
      else if (known.noSpaceAtMs !== undefined) reasons.set(known.shard, 'disk-space');
    }
    const hot = this.#hot;
    if (hot !== undefined && now() - hot.atMs < REASON_MS) reasons.set(hot.shard, hot.reason);
    return [...reasons].map(([shard, reason]) => ({ shard, reason }));
  }

  storeStats(): { readonly unsplitShards: ReadonlyMap<string, number> } {
    const unsplit = this.unsplit();
    const countOf = (reason: UnsplitReason): number =>
      unsplit.filter((each) => each.reason === reason).length;
    return { unsplitShards: new Map(unsplitReasons.map((reason) => [reason, countOf(reason)])) };
  }

  *#run(): Task {
    const { config, now } = this.#context;
    const { hotShard } = this.#heat;
    // Samples would be outdated when the open split ends.
    const isSplitting = config().extensions?.split !== undefined;
    const hot = hotShard === undefined || isSplitting ? undefined : this.#candidate(hotShard);
    if (hot !== undefined) {
      const reason = yield* this.#splitHot(hot);
      this.#hot = reason && { shard: hot.shard, reason, atMs: now() };
      this.#heat.restart();
    }
    const large = this.#largeShards();
    const numbers = new Set(large.map(({ shard }) => shard));
    for (const shard of this.#large.keys()) if (!numbers.has(shard)) this.#large.delete(shard);
    if (config().shards.length >= limits.shardCountMax) return;
    for (const candidate of large) {
      if (candidate.shard === config().extensions?.split?.shard) continue;
      const known = yield* this.#examine(candidate);
      if (known?.rule === undefined) continue;
      if (known.noSpaceAtMs !== undefined && now() - known.noSpaceAtMs < REASON_MS) continue;
      const hasSpace = yield* this.#request(known, known.rule, 'size');
      known.noSpaceAtMs = hasSpace ? undefined : now();
      // Any other refusal applies to all shards.
      if (hasSpace) return;
    }
  }

  /** Returns the lasting reason, if there is one, for which the shard does not split. */
  *#splitHot(candidate: Candidate): Task<UnsplitReason | undefined> {
    const { config, hasher } = this.#context;
    const first = yield* this.#sample(candidate);
    const second = yield* this.#sample(candidate);
    if (Math.min(first.length, second.length) < SAMPLE_SIZE_MIN) return undefined;
    const rule = divideRequests(candidate.extent, hasher, first, second);
    if (typeof rule === 'string') return rule;
    if (config().shards.length >= HEAT_SHARDS_MAX || !hasRules(candidate.extent)) return 'shard-limit';
    return (yield* this.#request(candidate, rule, 'heat')) ? undefined : 'disk-space';
  }

  *#sample({ shard, extent }: Candidate): Task<Uint8Array[]> {
    const keys = yield* resultOf<readonly Uint8Array[]>((done) => {
      if (!this.#options.sampler.start(shard, done)) done([]);
    });
    return keys.filter((key) => holdsKey(extent, key, this.#context.hasher));
  }

  /** Finds the median in background steps, unless it is known. Returns undefined if the shard ceases to be a candidate. */
  *#examine(candidate: Candidate): Task<LargeShard | undefined> {
    const { host, hasher, config } = this.#context;
    const { shard, depth, extent, bytes } = candidate;
    const known = this.#large.get(shard);
    if (known?.depth === depth && Math.abs(bytes - known.bytes) <= SIZE_CHANGE_MAX * known.bytes)
      return known;
    const search = medianSearch(extent, hasher, bytes, SIZE_SHARE_MIN);
    const lowerShare = ascendingShare(bytes, splitBytesOf(config()));
    const endSearch = medianSearch(extent, hasher, bytes, SIZE_SHARE_MIN, lowerShare);
    const ascent = new Ascent(bytes);
    const visit = (key: Uint8Array, size: number, createVersion: number): boolean => {
      ascent.add(size, createVersion);
      const wantsMore = search.add(key, size);
      if (extent.modulus > 1 || lowerShare === 0.5) return wantsMore;
      endSearch.add(key, size);
      return true;
    };
    let from: Uint8Array | undefined = hasRules(extent) ? EMPTY_BYTES : undefined;
    while (from !== undefined) {
      // The task continues inside the step, whose time the scheduler measures.
      yield* resultOf((done) =>
        host.background.schedule('export', () => {
          done();
          return 0;
        }),
      );
      const current = this.#candidate(shard);
      if (current?.depth !== depth) return undefined;
      const start: Uint8Array = from;
      const bytesMax = host.background.stepBytes('export');
      host.attempt(current.replica, () => {
        from = current.replica.machine.recordSizes(shard, start, bytesMax, visit);
      });
    }
    const examined = { ...candidate, rule: (ascent.isAscending ? endSearch.rule : undefined) ?? search.rule };
    this.#large.set(shard, examined);
    return examined;
  }

  /** Returns false if a store lacks the space. */
  *#request({ shard, depth }: Candidate, rule: SplitRule, cause: SplitCause): Task<boolean> {
    const reply = yield* resultOf<AdminReply>((done) =>
      this.#options.request({ shard, depth, rule, cause }, done),
    );
    return reply.ok || reply.code !== 'no-space';
  }

  /** The largest first. */
  #largeShards(): Candidate[] {
    const { host, config } = this.#context;
    const bytesMax = splitBytesOf(config());
    return [...ledGroups(host.replicas())]
      .flatMap(({ machine }) => [...machine.shards()])
      .filter((status) => status.state === ShardState.serving && localBytesOf(status) > bytesMax)
      .flatMap(({ shard }) => this.#candidate(shard) ?? [])
      .sort((left, right) => right.bytes - left.bytes);
  }

  #candidate(shard: number): Candidate | undefined {
    const config = this.#context.config();
    const record = config.shards[shard];
    const replica = record && this.#context.host.replica(record.owner);
    if (record?.intent !== undefined || !isLedGroup(replica) || isClosed(replica.machine, shard))
      return undefined;
    const map = shardMapOf(config);
    const depth = map.depthOf(shard);
    const status = replica.machine.shard(shard);
    if (status?.state !== ShardState.serving || (status.depth ?? 0) !== depth) return undefined;
    return { replica, shard, depth, extent: map.extent(shard), bytes: localBytesOf(status) };
  }
}

/** False if the extent is hashed into the most shards. */
function hasRules({ modulus }: Extent): boolean {
  return modulus < limits.shardCountMax;
}
