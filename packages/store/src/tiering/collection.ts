import { must } from '@flotilla/base';
import { advanceSweep, beginSweep, isCollectable, type Sweep } from '@flotilla/kv';
import type { ObjectResult } from '@flotilla/ports';
import { type CollectionRecord, isObjectId, objectDeadline, objectPrefix } from '@flotilla/wire';
import type { TierContext } from './context.ts';
import type { GroupService } from './group-service.ts';
import { decodeObjects, encodeObjects, readRelocateReply, readSliceReply } from './messages.ts';
import { confirmOwnership } from './ownership.ts';
import { resultOf, resultsOf, type Start, sleep, type Task, TaskFailure } from './task.ts';

/** Objects are rewritten while their unreferenced bytes exceed this fraction of the referenced ones. */
const WASTE_MAX = 0.15;
/** Each pass of a group may add a small object. They are merged once there are this many per group. */
const SMALL_OBJECTS_MAX = 16;
/** As a fraction of a full object. */
const SMALL_SHARE = 1 / 8;
/** In one collection. */
const RELOCATED_OBJECTS_MAX = 2_048;
const CONCURRENT_DELETES = 32;
/** Each request repeats the list of objects. */
const RELOCATING_GROUPS_MAX = 32;
const RETRY_MS = 250;
/** The part of `uploadLifeMs` by which the clocks of the leaders may be behind. */
const SKEW_SHARE = 1 / 30;

type Figures = Omit<CollectionRecord, 'run' | 'timeMs'>;

/** The objects that existed before a sweep, and what it found. */
interface Census {
  readonly sweep: Sweep;
  readonly sizes: Map<string, number>;
  readonly referenced: ReadonlyMap<string, number>;
}

/** Deletes the unreferenced objects, and has the groups rewrite those that are small or mostly unreferenced. */
export class Collection {
  /** What it is waiting for. */
  problem: string | undefined;
  readonly #context: TierContext;
  readonly #groups: GroupService;
  readonly #prefix: string;

  constructor(context: TierContext, groups: GroupService) {
    this.#context = context;
    this.#groups = groups;
    this.#prefix = objectPrefix(must(context.tiering(), 'the config of tiering'));
  }

  *run(): Task<Figures> {
    let census = yield* this.#census();
    if (yield* this.#awaitDeadlines(census)) census = yield* this.#census();
    yield* this.#delete(census);
    const { sweep } = census;
    const sparse = this.#worthRewriting(census).filter(([object]) => isCollectable(sweep, object));
    if (sparse.length > 0) {
      yield* this.#relocate(new Map(sparse.slice(0, RELOCATED_OBJECTS_MAX)));
      census = yield* this.#census();
      yield* this.#delete(census);
    }
    const figures = { objects: census.sizes.size, objectBytes: 0, unreferencedBytes: 0 };
    for (const [object, size] of census.sizes) {
      figures.objectBytes += size;
      figures.unreferencedBytes += Math.max(0, size - (census.referenced.get(object) ?? 0));
    }
    return figures;
  }

  *#census(): Task<Census> {
    const listed = yield* this.#context.destination.listAll(this.#prefix);
    const sizes = new Map([...listed].filter(([name]) => isObjectId(name)));
    if (sizes.size === 0) return { sweep: beginSweep(0, 0), sizes, referenced: new Map() };
    for (;;) {
      const swept = yield* this.#sweep();
      if (swept !== undefined) return { ...swept, sizes };
    }
  }

  /** Returns undefined if a split has made the sweep void. */
  *#sweep(): Task<Omit<Census, 'sizes'> | undefined> {
    const { config, logTime } = this.#context;
    const time = logTime();
    const referenced = new Map<string, number>();
    let sweep = beginSweep(config().depth ?? 0, config().shards.length);
    while (sweep.shard < sweep.shardCount) {
      const { shard, cursor } = sweep;
      const gid = config().shards[shard]?.owner ?? 0;
      const slice =
        gid === 0
          ? ({ ok: false, problem: `no group serves shard ${shard}` } as const)
          : yield* resultOf(
              this.#groups.call({ step: 'references', gid, shard, cursor, time }, readSliceReply),
            );
      const next = slice.ok ? advanceSweep(sweep, slice.value) : 'repeat';
      if (slice.ok && typeof next !== 'string') {
        for (const [object, bytes] of decodeObjects(slice.value.objects))
          referenced.set(object, (referenced.get(object) ?? 0) + bytes);
        sweep = next;
        this.problem = undefined;
        continue;
      }
      this.problem = slice.ok ? `shard ${shard} is being moved, split or backed up` : slice.problem;
      yield* sleep(this.#context, RETRY_MS);
      if (next === 'restart') return undefined;
    }
    return { sweep, referenced };
  }

  /** An object can gain references until its deadline. Waits for that of each which seems worth deleting or rewriting. */
  *#awaitDeadlines(census: Census): Task<boolean> {
    const { logTime, tuning } = this.#context;
    const { sweep, sizes, referenced } = census;
    const skewMs = SKEW_SHARE * tuning.uploadLifeMs;
    // A later deadline comes from a clock that was ahead.
    const latest = logTime() + tuning.uploadLifeMs + skewMs;
    const unreferenced = [...sizes.keys()].filter((object) => !referenced.has(object));
    const deadline = [...unreferenced, ...this.#worthRewriting(census).map(([object]) => object)]
      .filter((object) => !isCollectable(sweep, object) && objectDeadline(object) <= latest)
      .reduce((last, object) => Math.max(last, objectDeadline(object)), 0);
    if (deadline === 0) return false;
    yield* sleep(this.#context, deadline + skewMs - logTime());
    return true;
  }

  *#delete({ sweep, sizes, referenced }: Census): Task {
    const { destination, counters, tuning } = this.#context;
    const garbage = [...sizes.keys()].filter(
      (object) => !referenced.has(object) && isCollectable(sweep, object),
    );
    if (garbage.length > 0) yield* sleep(this.#context, tuning.graceMs);
    for (let at = 0; at < garbage.length; at += CONCURRENT_DELETES) {
      const objects = garbage.slice(at, at + CONCURRENT_DELETES);
      yield* confirmOwnership(this.#context);
      const deletionOf =
        (object: string): Start<ObjectResult<void>> =>
        (done) =>
          destination.delete(this.#prefix + object, done);
      const results = yield* resultsOf(objects.map(deletionOf));
      counters.deletedObjects += results.filter(({ ok }) => ok).length;
      for (const result of results)
        if (!result.ok) throw new TaskFailure(`cannot delete an object: ${result.message}`);
      for (const object of objects) sizes.delete(object);
    }
  }

  /** Returns objects with their referenced bytes, the most wasteful first. */
  #worthRewriting(census: Census): [string, number][] {
    const { config, tuning } = this.#context;
    const small = [...census.referenced].filter(
      ([object]) => (census.sizes.get(object) ?? Number.POSITIVE_INFINITY) < SMALL_SHARE * tuning.objectBytes,
    );
    const areMany = small.length > SMALL_OBJECTS_MAX * config().groups.length;
    return [...new Map([...sparseObjects(census), ...(areMany ? small : [])])];
  }

  /** After moves and splits, any group may refer to an object. */
  *#relocate(sparse: ReadonlyMap<string, number>): Task {
    const { config, logTime } = this.#context;
    const request = { step: 'relocate', id: logTime(), objects: encodeObjects(sparse) } as const;
    const ended = new Set<number>();
    for (;;) {
      const left = config().groups.flatMap(({ gid }) => (ended.has(gid) ? [] : [gid]));
      const gids = left.slice(0, RELOCATING_GROUPS_MAX);
      const replies = yield* resultsOf(
        gids.map((gid) => this.#groups.call({ ...request, gid }, readRelocateReply)),
      );
      this.problem = undefined;
      for (const [at, reply] of replies.entries()) {
        if (!reply.ok) this.problem = reply.problem;
        else if (reply.value.hasEnded) ended.add(gids[at] as number);
      }
      if (left.every((gid) => ended.has(gid))) return;
      yield* sleep(this.#context, RETRY_MS);
    }
  }
}

/** Selects the emptiest objects, with their referenced bytes, until the others waste little enough. */
function sparseObjects({ sizes, referenced }: Census): [string, number][] {
  const used = [...sizes].flatMap(([object, size]) => {
    const bytes = referenced.get(object);
    // A record and an event may refer to the same value.
    return bytes === undefined ? [] : [{ object, size, bytes: Math.min(bytes, size) }];
  });
  let excess = used.reduce((sum, { size, bytes }) => sum + size - (1 + WASTE_MAX) * bytes, 0);
  const sparse: [string, number][] = [];
  for (const { object, size, bytes } of used.sort(
    (left, right) => left.bytes / left.size - right.bytes / right.size,
  )) {
    if (excess <= 0) break;
    sparse.push([object, bytes]);
    excess -= size - bytes;
  }
  return sparse;
}
