import type { RecordChange } from '../world/record-changes.ts';
import { CheckFailure } from './failure.ts';

export interface AppliedChange extends RecordChange {
  /** Increases with each change in the cluster. */
  readonly order: number;
  /** The value that it replaced or deleted. */
  readonly previous?: string | undefined;
}

/** All changes of records so far, in the order in which they were applied, by their shard after the last possible split. */
export type AppliedHistory = ReadonlyMap<number, readonly AppliedChange[]>;

/** A delivered event. Unlike a change, a deletion has a revision too. */
export interface DeliveredEvent extends Omit<RecordChange, 'version' | 'generation'> {
  readonly revision: number;
  readonly previous?: string | undefined;
}

function formatChange({ key, value }: Pick<RecordChange, 'key' | 'value'>): string {
  return value === undefined ? `the deletion of ${key}` : `${key}=${value}`;
}

function isEventOf(event: DeliveredEvent, { key, value, version, createVersion }: RecordChange): boolean {
  const isSame = event.key === key && event.value === value && event.createVersion === createVersion;
  return isSame && (value === undefined || event.revision === version);
}

/**
 * Checks that one watch, across all its resumptions, delivers the matching changes of each shard in order, without a
 * gap or a duplicate. It starts somewhere between its invocation and its being ready, so each shard has a set of
 * possible positions, which the events narrow down.
 */
export class WatchOrder {
  readonly #name: string;
  readonly #history: AppliedHistory;
  readonly #matches: (key: string) => boolean;
  readonly #withPrevious: boolean;
  /** Indexes into the history. A shard without an entry is at 0. */
  readonly #positions = new Map<number, readonly number[]>();
  readonly #revisions = new Map<number, number>();
  /** The earliest change that each shard's first event can be. */
  readonly #firsts = new Map<number, number>();

  /** Call it when the watch is invoked. */
  constructor(
    name: string,
    history: AppliedHistory,
    matches: (key: string) => boolean,
    withPrevious = false,
  ) {
    this.#withPrevious = withPrevious;
    this.#name = name;
    this.#history = history;
    this.#matches = matches;
    for (const [shard, { length }] of history) this.#positions.set(shard, [length]);
  }

  ready(): void {
    for (const [shard, { length }] of this.#history) {
      const [first = 0] = this.#positionsIn(shard);
      this.#positions.set(
        shard,
        Array.from({ length: length - first + 1 }, (_, at) => first + at),
      );
    }
  }

  /**
   * Checks that an event is the next one due. `shard` is that of the key in the history. Revisions give the order
   * within a shard that has yet to split. No split has separated the `neighbours` from it, so their earlier changes come first.
   */
  delivered(event: DeliveredEvent, shard: number, neighbours: readonly number[] = []): void {
    const { revision } = event;
    const changes = this.#history.get(shard) ?? [];
    const due = [
      ...new Set(this.#positionsIn(shard).flatMap((position) => this.#next(shard, position) ?? [])),
    ];
    const fitting = due.filter((at) => isEventOf(event, changes[at] as RecordChange));
    const what = `${this.#name} delivered ${formatChange(event)} at revision ${revision} of shard ${event.shard}`;
    if (fitting.length === 0) {
      const expected = due.map((at) => formatChange(changes[at] as RecordChange)).join(' or ');
      throw new CheckFailure('watch', `${what}, but the next change is ${expected || 'still to come'}`);
    }
    const previous = fitting.map((at) => (this.#withPrevious ? changes[at]?.previous : undefined));
    if (!previous.includes(event.previous))
      throw new CheckFailure(
        'watch',
        `${what} with the previous value ${event.previous} instead of ${previous[0]}`,
      );
    const last = this.#revisions.get(event.shard) ?? 0;
    if (revision <= last) throw new CheckFailure('watch', `${what}, after an event at revision ${last}`);
    this.#revisions.set(event.shard, revision);
    this.#positions.set(
      shard,
      fitting.map((at) => at + 1),
    );
    for (const other of neighbours)
      this.#expectPast(other, changes[Math.min(...fitting)] as AppliedChange, what);
    if (this.#firsts.has(shard)) return;
    this.#firsts.set(shard, Math.min(...fitting));
    this.#startedBefore(changes[Math.max(...fitting)] as AppliedChange);
  }

  /** Checks that no change of a shard from before `change` is still due. */
  #expectPast(shard: number, change: AppliedChange, what: string): void {
    const skippedAt = (position: number): AppliedChange | undefined => {
      const next = this.#history.get(shard)?.[this.#next(shard, position) ?? -1];
      return next !== undefined && next.order < change.order ? next : undefined;
    };
    const positions = this.#positionsIn(shard);
    const skipped = skippedAt(Math.max(...positions));
    if (skipped !== undefined) throw new CheckFailure('watch', `${what}, before ${formatChange(skipped)}`);
    this.#positions.set(
      shard,
      positions.filter((position) => skippedAt(position) === undefined),
    );
  }

  /**
   * Notes that the watch started before a change. The keys of a shard that had yet to split have one start, so none
   * of its later changes may be skipped.
   */
  #startedBefore(change: AppliedChange): void {
    for (const [shard, changes] of this.#history) {
      const at = changes.findIndex(
        (each) => each.shard === change.shard && each.order > change.order && this.#matches(each.key),
      );
      if (at < 0) continue;
      const first = this.#firsts.get(shard);
      if (first === undefined) {
        const positions = this.#positionsIn(shard).filter((position) => position <= at);
        this.#positions.set(shard, positions);
      } else if (first > at) {
        const skipped = formatChange(changes[at] as RecordChange);
        throw new CheckFailure(
          'watch',
          `${this.#name} delivered ${formatChange(change)}, but not ${skipped}`,
        );
      }
    }
  }

  /** Whether every matching change so far has been delivered. */
  get isCurrent(): boolean {
    return [...this.#history.keys()].every((shard) =>
      this.#positionsIn(shard).some((position) => this.#next(shard, position) === undefined),
    );
  }

  /** Whether a matching change may be undelivered. Only then can retention end the watch. */
  get mayBeBehind(): boolean {
    return [...this.#history.keys()].some((shard) =>
      this.#positionsIn(shard).some((position) => this.#next(shard, position) !== undefined),
    );
  }

  #positionsIn(shard: number): readonly number[] {
    return this.#positions.get(shard) ?? [0];
  }

  /** The index of the first matching change from a position on. */
  #next(shard: number, position: number): number | undefined {
    const changes = this.#history.get(shard) ?? [];
    for (let at = position; at < changes.length; at++)
      if (this.#matches((changes[at] as RecordChange).key)) return at;
    return undefined;
  }
}
