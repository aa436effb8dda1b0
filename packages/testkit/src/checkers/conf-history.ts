import type { ConfState } from '@flotilla/base';

interface Held {
  /** Index of the entry that made it; it counts for what follows. */
  readonly from: number;
  readonly conf: ConfState;
  readonly by: string;
}

/**
 * The configurations of one group in the order of its log, as any replica tells them: equal indexes have equal ones.
 */
export class ConfLine {
  readonly #line: Held[] = [];

  /** Undefined if it fits what others told; else who told another one. */
  learn(from: number, conf: ConfState, by: string): string | undefined {
    const at = this.#line.findLastIndex((held) => held.from <= from);
    const known = this.#line[at];
    if (known !== undefined && isSame(known.conf, conf)) return undefined;
    if (known?.from === from) return known.by;
    this.#line.splice(at + 1, 0, { from, conf, by });
    return undefined;
  }

  /**
   * Those whose majority may have committed the entry at `index`. Its leader need not have applied the last change before
   * it, but the one before that: else it had not proposed the last one.
   */
  before(index: number): readonly ConfState[] {
    const end = this.#line.findLastIndex((held) => held.from < index) + 1;
    return this.#line.slice(Math.max(0, end - 2), end).map((held) => held.conf);
  }
}

function isSame(left: ConfState, right: ConfState): boolean {
  const names = ['voters', 'votersOutgoing', 'learners', 'learnersNext'] as const;
  return (
    left.autoLeave === right.autoLeave && names.every((name) => left[name].join() === right[name].join())
  );
}
