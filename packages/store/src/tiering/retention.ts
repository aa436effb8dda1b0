import { must, resultOf, type Task } from '@flotilla/base';
import { sortableNumber } from '@flotilla/wire';
import type { TierContext } from './context.ts';
import { succeeded } from './destination.ts';
import { objectNumbers } from './messages.ts';

/** In one list of 6 MiB. The ages of further objects are kept only in memory. */
const SAVED_OBJECTS_MAX = 262_144;
const READ_ATTEMPTS = 2;
/** Epoch, serial number and checksum. */
const LIST_NAME = /^(\d{12})-(\d{12})-(\d+)$/;

/**
 * Measures for how long objects have been unreferenced in one epoch, on the monotonic clock. The ages are saved in the
 * destination for the next collector. A saved age is a lower bound, so a lost, delayed or outdated list only postpones deletions.
 */
export class Retention {
  readonly epoch: number;
  readonly #context: TierContext;
  readonly #prefix: string;
  #sinceMs = new Map<string, number>();
  /** The saved lists of this epoch and of earlier ones, ascending. */
  #lists: readonly string[] = [];
  #serial = 0;

  constructor(context: TierContext, epoch: number) {
    this.epoch = epoch;
    this.#context = context;
    this.#prefix = `${must(context.tiering(), 'the config of tiering').owner}/retained/`;
  }

  /** Adds the ages from the last list. */
  *load(): Task {
    const { destination, hasher, log, now } = this.#context;
    const sizes = yield* destination.listAll(this.#prefix);
    this.#lists = [...sizes.keys()].filter((name) => Number(LIST_NAME.exec(name)?.[1]) <= this.epoch).sort();
    const [last = '', epoch, serial, checksum] = LIST_NAME.exec(this.#lists.at(-1) ?? '') ?? [];
    if (Number(epoch) !== this.epoch) return;
    this.#serial = Number(serial);
    const [name, size] = [this.#prefix + last, sizes.get(last) ?? 0];
    for (let attempt = 0; attempt < READ_ATTEMPTS && size > 0; attempt++) {
      const bytes = yield* succeeded<Uint8Array>(`read ${name}`, (done) =>
        destination.read(name, 0, size, done),
      );
      if (hasher.hash(bytes) !== Number(checksum)) continue;
      const nowMs = now();
      for (const [object, ageMs] of objectNumbers.decode(bytes))
        this.#sinceMs.set(object, Math.min(nowMs - ageMs, this.#sinceMs.get(object) ?? nowMs));
      return;
    }
    log.log('warn', 'tier-retention-list-corrupt', { object: name });
  }

  has(object: string): boolean {
    return this.#sinceMs.has(object);
  }

  /** Replaces the set of objects that no shard can refer to again. */
  track(objects: readonly string[]): void {
    const [known, nowMs] = [this.#sinceMs, this.#context.now()];
    this.#sinceMs = new Map(objects.map((object) => [object, known.get(object) ?? nowMs]));
  }

  expired(): string[] {
    const latestMs = this.#context.now() - this.#context.tuning.retentionMs;
    return [...this.#sinceMs].flatMap(([object, sinceMs]) => (sinceMs <= latestMs ? object : []));
  }

  /** Replaces the lists by one with the current ages. */
  *save(): Task {
    const { destination, hasher, now } = this.#context;
    const obsolete = this.#lists;
    this.#lists = [];
    if (this.#sinceMs.size > 0) {
      const nowMs = now();
      const ages = [...this.#sinceMs]
        .map(([object, sinceMs]) => [object, Math.floor(nowMs - sinceMs)] as const)
        .sort((left, right) => right[1] - left[1]);
      const bytes = objectNumbers.encode(new Map(ages.slice(0, SAVED_OBJECTS_MAX)));
      const list = `${sortableNumber(this.epoch)}-${sortableNumber(++this.#serial)}-${hasher.hash(bytes)}`;
      const name = this.#prefix + list;
      yield* succeeded<void>(`write ${name}`, (done) => destination.put(name, bytes, done));
      this.#lists = [list];
    }
    // The next collection repeats a failed deletion.
    for (const list of obsolete)
      yield* resultOf<unknown>((done) => destination.delete(this.#prefix + list, done));
  }
}
