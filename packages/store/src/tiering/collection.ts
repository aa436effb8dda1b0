import { HOUR_MS, must, resultsOf, type Start, type Task } from '@flotilla/base';
import { isCollectable } from '@flotilla/kv';
import type { ObjectResult } from '@flotilla/ports';
import { type CollectionRecord, objectDeadline, objectPrefix, permitsDeletion } from '@flotilla/wire';
import { type Census, CensusTaker, garbageOf } from './census.ts';
import type { Claims } from './claims.ts';
import type { TierContext } from './context.ts';
import type { Findings } from './findings.ts';
import type { GroupService } from './group-service.ts';
import { objectNumbers, readRelocateReply } from './messages.ts';
import type { Retention } from './retention.ts';
import { sleep, TaskFailure } from './task.ts';

/** An idle cluster renews its claim too, so that an older copy cannot act first. Each renewal is a new config. */
const CLAIM_AGE_MS_MAX = HOUR_MS / 2;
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

export interface CollectionOptions {
  readonly groups: GroupService;
  readonly claims: Claims;
  readonly retention: Retention;
  readonly onFindings: (findings: Findings) => void;
}

/** Deletes the objects whose retention has ended, and has the groups rewrite those that are small or mostly unreferenced. */
export class Collection {
  readonly #context: TierContext;
  readonly #options: CollectionOptions;
  readonly #census: CensusTaker;
  readonly #prefix: string;
  #problem: string | undefined;

  constructor(context: TierContext, options: CollectionOptions) {
    this.#context = context;
    this.#options = options;
    this.#census = new CensusTaker(context, options.groups);
    this.#prefix = objectPrefix(must(context.tiering(), 'the config of tiering'));
  }

  /** What it is waiting for. */
  get problem(): string | undefined {
    return this.#census.problem ?? this.#problem;
  }

  /** The part of a collection that only reads. */
  *inspect(): Task<{ readonly census: Census; readonly missingObjects: number }> {
    const census = yield* this.#census.take();
    const missing = yield* this.#census.missingObjects(census);
    if (missing.length > 0)
      this.#context.log.log('error', 'cold-objects-missing', {
        count: missing.length,
        first: this.#prefix + missing[0],
      });
    this.#report(census, missing.length);
    return { census, missingObjects: missing.length };
  }

  *run(): Task<Figures> {
    const { claims, retention } = this.#options;
    yield* claims.confirm(CLAIM_AGE_MS_MAX);
    yield* retention.load();
    let { census, missingObjects } = yield* this.inspect();
    const listed = [...census.sizes.keys()];
    if (yield* this.#awaitDeadlines(census)) census = yield* this.#census.take();
    const { sweep, referenced } = census;
    // Another history would have left an object that this one does not know, or deleted one that it needs.
    const isOwn = missingObjects === 0 && listed.every((object) => referenced.has(object));
    if (!claims.current.isAdopted && isOwn) yield* claims.renew(retention.epoch);
    yield* this.#delete(census);
    const sparse = this.#worthRewriting(census).filter(([object]) => isCollectable(sweep, object));
    if (sparse.length > 0 && this.#mayDelete) {
      yield* this.#relocate(new Map(sparse.slice(0, RELOCATED_OBJECTS_MAX)));
      census = yield* this.#census.take();
      yield* this.#delete(census);
    }
    this.#report(census, missingObjects);
    const figures = { objects: census.sizes.size, objectBytes: 0, unreferencedBytes: 0 };
    for (const [object, size] of census.sizes) {
      figures.objectBytes += size;
      figures.unreferencedBytes += Math.max(0, size - (census.referenced.get(object) ?? 0));
    }
    return figures;
  }

  get #mayDelete(): boolean {
    const { claims, retention } = this.#options;
    const claim = claims.current;
    return claim.epoch === retention.epoch && permitsDeletion(claim);
  }

  #report(census: Census, missingObjects: number): void {
    const retainedBytes = garbageOf(census).reduce((sum, object) => sum + (census.sizes.get(object) ?? 0), 0);
    this.#options.onFindings({ retainedBytes, missingObjects });
  }

  /** Waits for the deadline of each object that seems worth deleting or rewriting. Until then, it can gain references. */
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

  *#delete(census: Census): Task {
    const { destination, counters, tuning } = this.#context;
    const { claims, retention } = this.#options;
    const garbage = garbageOf(census);
    // A copy that still needs these objects then has the whole retention to find the conflict.
    if (this.#mayDelete && garbage.some((object) => !retention.has(object))) yield* claims.renew();
    if (!this.#mayDelete) return;
    retention.track(garbage);
    const expired = retention.expired();
    if (expired.length > 0) yield* sleep(this.#context, tuning.graceMs);
    for (let at = 0; at < expired.length; at += CONCURRENT_DELETES) {
      const objects = expired.slice(at, at + CONCURRENT_DELETES);
      yield* claims.confirm(CLAIM_AGE_MS_MAX);
      if (!this.#mayDelete) return;
      const deletionOf =
        (object: string): Start<ObjectResult<void>> =>
        (done) =>
          destination.delete(this.#prefix + object, done);
      const results = yield* resultsOf(objects.map(deletionOf));
      counters.deletedObjects += results.filter(({ ok }) => ok).length;
      for (const result of results)
        if (!result.ok) throw new TaskFailure(`cannot delete an object: ${result.message}`);
      for (const object of objects) census.sizes.delete(object);
    }
    retention.track(garbageOf(census));
    yield* retention.save();
  }

  /** Returns objects with their referenced bytes, the most wasteful first. */
  #worthRewriting(census: Census): [string, number][] {
    const { config, tuning } = this.#context;
    // A pass fills an object by its size before compression, so rewriting a full one would not enlarge it.
    const rawSize = (object: string): number =>
      (census.sizes.get(object) ?? Number.POSITIVE_INFINITY) + (census.savings.get(object) ?? 0);
    const small = [...census.referenced].filter(
      ([object]) => rawSize(object) < SMALL_SHARE * tuning.objectBytes,
    );
    const areMany = small.length > SMALL_OBJECTS_MAX * config().groups.length;
    return [...new Map([...sparseObjects(census), ...(areMany ? small : [])])];
  }

  /**
   * Asks all groups to relocate the values of sparse objects. After moves and splits, any group may refer to an
   * object.
   */
  *#relocate(sparse: ReadonlyMap<string, number>): Task {
    const { config, logTime } = this.#context;
    const request = { step: 'relocate', id: logTime(), objects: objectNumbers.encode(sparse) } as const;
    const ended = new Set<number>();
    for (;;) {
      const left = config().groups.flatMap(({ gid }) => (ended.has(gid) ? [] : [gid]));
      const gids = left.slice(0, RELOCATING_GROUPS_MAX);
      const replies = yield* resultsOf(
        gids.map((gid) => this.#options.groups.call({ ...request, gid }, readRelocateReply)),
      );
      this.#problem = undefined;
      for (const [at, reply] of replies.entries()) {
        if (!reply.ok) this.#problem = reply.problem;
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
