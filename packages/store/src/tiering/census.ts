import { must, resultOf, type Task } from '@flotilla/base';
import { advanceSweep, beginSweep, followSplits, isCollectable, type Sweep } from '@flotilla/kv';
import { isObjectId, objectPrefix } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { TierContext } from './context.ts';
import type { GroupService } from './group-service.ts';
import { objectNumbers, readSliceReply } from './messages.ts';
import { sleep, TaskFailure } from './task.ts';

const RETRY_MS = 250;
const WAIT_MS_MIN = 30_000;

/** The objects that existed before a sweep, and what it found. */
export interface Census {
  readonly sweep: Sweep;
  readonly sizes: Map<string, number>;
  /** The referenced bytes of each object. A value may count twice if its shard split during the sweep. */
  readonly referenced: ReadonlyMap<string, number>;
  /** By how many bytes compression has shortened the referenced values of each object. */
  readonly savings: ReadonlyMap<string, number>;
  /** The objects that records refer to, as opposed to events. */
  readonly ofRecords: ReadonlySet<string>;
}

/** The objects that no shard can refer to again. */
export function garbageOf({ sweep, sizes, referenced }: Census): string[] {
  return [...sizes.keys()].filter((object) => !referenced.has(object) && isCollectable(sweep, object));
}

/** Compares the objects in the destination with the references of all shards. It does not change the destination. */
export class CensusTaker {
  /** What it is waiting for. */
  problem: string | undefined;
  readonly #context: TierContext;
  readonly #groups: GroupService;

  constructor(context: TierContext, groups: GroupService) {
    this.#context = context;
    this.#groups = groups;
  }

  *take(): Task<Census> {
    return yield* this.#censusOf(yield* this.#list());
  }

  /**
   * Returns the objects that records refer to and that the destination lacks. An object may have been uploaded after
   * a listing, or deleted after a sweep. It is missing only if records referred to it both before and after a
   * listing that lacks it.
   */
  *missingObjects({ ofRecords, sizes }: Census): Task<string[]> {
    const unlisted = [...ofRecords.difference(sizes)];
    if (unlisted.length === 0) return [];
    const listed = yield* this.#list();
    const absent = unlisted.filter((object) => !listed.has(object));
    if (absent.length === 0) return [];
    const later = yield* this.#censusOf(listed);
    return absent.filter((object) => later.ofRecords.has(object));
  }

  *#list(): Task<Map<string, number>> {
    const { destination, tiering } = this.#context;
    const listed = yield* destination.listAll(objectPrefix(must(tiering(), 'the config of tiering')));
    return new Map([...listed].filter(([name]) => isObjectId(name)));
  }

  *#censusOf(sizes: Map<string, number>): Task<Census> {
    if (sizes.size === 0 && this.#context.config().groups.length === 0)
      return {
        sweep: beginSweep(0, 0),
        sizes,
        referenced: new Map(),
        savings: new Map(),
        ofRecords: new Set(),
      };
    return { ...(yield* this.#sweep()), sizes };
  }

  *#sweep(): Task<Omit<Census, 'sizes'>> {
    const { config, logTime, now, tuning } = this.#context;
    let advancedAtMs = now();
    const time = logTime();
    const referenced = new Map<string, number>();
    const savings = new Map<string, number>();
    const ofRecords = new Set<string>();
    let sweep = beginSweep(0, config().shards.length);
    while (sweep.shard < sweep.shardCount) {
      const { shard, cursor } = sweep;
      const gid = config().shards[shard]?.owner ?? 0;
      const slice =
        gid === 0
          ? ({ ok: false, problem: `no group serves shard ${shard}` } as const)
          : yield* resultOf(
              this.#groups.call({ step: 'references', gid, shard, cursor, time }, readSliceReply),
            );
      const next = slice.ok ? advanceSweep(followSplits(sweep, shardMapOf(config())), slice.value) : 'repeat';
      if (slice.ok && typeof next !== 'string') {
        const ofEvents = objectNumbers.decode(slice.value.ofEvents);
        for (const [object, bytes] of objectNumbers.decode(slice.value.objects)) {
          referenced.set(object, (referenced.get(object) ?? 0) + bytes);
          if (!ofEvents.has(object)) ofRecords.add(object);
        }
        for (const [object, bytes] of objectNumbers.decode(slice.value.savings))
          savings.set(object, (savings.get(object) ?? 0) + bytes);
        sweep = next;
        advancedAtMs = now();
        this.problem = undefined;
        continue;
      }
      this.problem = slice.ok ? `shard ${shard} is being moved, split or backed up` : slice.problem;
      // The next attempt compares the claim again, which a group that stays down must not prevent.
      if (now() - advancedAtMs > Math.max(WAIT_MS_MIN, tuning.passIntervalMs / 4))
        throw new TaskFailure(this.problem);
      yield* sleep(this.#context, RETRY_MS);
    }
    return { sweep, referenced, savings, ofRecords };
  }
}
