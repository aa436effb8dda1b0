import { binaryText, type GroupName, groupNameText, sameGroup } from '@flotilla/base';
import { objectDeadline } from '@flotilla/wire';
import { CheckFailure } from '../checkers/failure.ts';
import type { StubChange } from './stub-changes.ts';
import type { Stub, StubHolder } from './stubs.ts';

/** Values, except for `deleted`, which counts objects. */
export interface TierCounts {
  offloaded: number;
  relocated: number;
  recalled: number;
  deleted: number;
}

export interface Reference extends Stub {
  readonly shard: number;
  readonly holder: StubHolder;
  readonly name: string;
}

/** The stubs in one copy of a shard, or among the images of one mark. */
interface Copy {
  readonly group: GroupName;
  readonly shard: number;
  readonly generation: number;
  /** The backup that keeps the images; undefined for a copy of the shard. */
  readonly attempt: number | undefined;
  readonly references: Map<string, Reference>;
}

export interface ReferenceCheckerOptions {
  /** The IDs of the objects that exist. */
  readonly present: ReadonlySet<string>;
  /** The copy with a shard's current data: it serves, or it is frozen and its target does not serve yet. */
  readonly currentCopy: (
    shard: number,
  ) => { readonly group: GroupName; readonly generation: number } | undefined;
}

/**
 * Follows the stubs in the most advanced state of each group, and checks that:
 *
 * - an offload, a relocation and a recall keep the value;
 * - no record begins to refer to an object after its deadline;
 * - every stub in the current copy of a shard, or among its images, names an object that exists.
 *
 * Lagging replicas and other copies may refer to deleted objects. A staged copy or a half is checked once it serves.
 */
export class ReferenceChecker {
  readonly counts: TierCounts = { offloaded: 0, relocated: 0, recalled: 0, deleted: 0 };
  readonly #options: ReferenceCheckerOptions;
  readonly #copies = new Map<string, Copy>();
  readonly #marks = new Set<Copy>();

  constructor(options: ReferenceCheckerOptions) {
    this.#options = options;
  }

  /** Whether a backup keeps stubs, which any entry may end. */
  get hasImages(): boolean {
    return this.#marks.size > 0;
  }

  /** Called once for each entry that changes stubs or may end images. `markOf` returns the attempt of the backup that marks a shard afterwards, or 0. */
  applied(group: GroupName, changes: readonly StubChange[], markOf: (shard: number) => number): void {
    for (const change of changes) this.#change(this.#copyOf(group, change, markOf), change);
    for (const mark of this.#marks) {
      if (!sameGroup(mark.group, group) || markOf(mark.shard) === mark.attempt) continue;
      mark.references.clear();
      this.#marks.delete(mark);
    }
  }

  /**
   * Checks that no stub was committed after its object's deadline. `time` is the group's log time after the entry
   * that made the changes.
   */
  expectInTime(changes: readonly StubChange[], time: number): void {
    for (const { shard, name, stub, conversion } of changes) {
      if (stub === undefined || conversion === undefined || time < objectDeadline(stub.object)) continue;
      const message = `${name} in shard ${shard} began to refer to object ${stub.object} after its deadline`;
      throw new CheckFailure('cold references', message);
    }
  }

  /** Called after an entry that may have made another copy current. */
  switched(): void {
    for (const reference of this.references()) this.#expectObject(reference, 'a copy has begun to serve');
  }

  deleted(object: string, by: string): void {
    this.counts.deleted++;
    for (const reference of this.references())
      if (reference.object === object) this.#expectObject(reference, `${by} has deleted an object`);
  }

  /** The stubs that a client may ask for. */
  *references(): Generator<Reference> {
    for (const copy of this.#copies.values()) if (this.#isCurrent(copy)) yield* copy.references.values();
  }

  /** The stub of a record in the current copy, if it is cold. */
  stubOf(shard: number, key: Uint8Array): Stub | undefined {
    const current = this.#copies.size === 0 ? undefined : this.#options.currentCopy(shard);
    const copy = current && this.#copies.get(copyName(current.group, shard, current.generation));
    return copy?.references.get(`record ${binaryText(key)}`);
  }

  #change(copy: Copy, { shard, holder, name, stub, conversion }: StubChange): void {
    const isCurrent = this.#isCurrent(copy);
    if (stub === undefined) {
      copy.references.delete(`${holder} ${name}`);
    } else {
      const reference = { ...stub, shard, holder, name };
      copy.references.set(`${holder} ${name}`, reference);
      if (isCurrent) this.#expectObject(reference, 'a stub has been stored');
    }
    if (conversion === undefined || !isCurrent) return;
    const toStub = conversion.wasStub ? 'relocated' : 'offloaded';
    const step = stub === undefined ? 'recalled' : toStub;
    this.counts[step]++;
    if (!conversion.keptValue)
      throw new CheckFailure(
        'cold values',
        `the value of ${name} in shard ${shard} changed as it was ${step}`,
      );
  }

  #copyOf(group: GroupName, change: StubChange, markOf: (shard: number) => number): Copy {
    const { shard, copy: generation, holder } = change;
    const name = copyName(group, shard, generation);
    const known = this.#copies.get(name);
    if (known !== undefined) return known;
    const attempt = holder === 'image' ? markOf(shard) : undefined;
    const copy = { group, shard, generation, attempt, references: new Map() };
    this.#copies.set(name, copy);
    // The entry that saves an image may also end its mark.
    if (attempt !== undefined && attempt > 0) this.#marks.add(copy);
    return copy;
  }

  #isCurrent(copy: Copy): boolean {
    if (copy.attempt !== undefined) return this.#marks.has(copy);
    const current = this.#options.currentCopy(copy.shard);
    return current?.generation === copy.generation && sameGroup(current.group, copy.group);
  }

  #expectObject({ object, shard, holder, name }: Reference, cause: string): void {
    if (this.#options.present.has(object)) return;
    const item = holder === 'event' ? 'an event' : `the ${holder} of ${name}`;
    throw new CheckFailure(
      'cold references',
      `${cause}, and ${item} in shard ${shard} refers to the missing object ${object}`,
    );
  }
}

function copyName(group: GroupName, shard: number, generation: number): string {
  return `${groupNameText(group)} ${shard} ${generation}`;
}
