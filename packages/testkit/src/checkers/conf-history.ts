import type { ConfState } from '@flotilla/base';

interface ConfRecord {
  /** Index of the entry that created the configuration. It applies to later entries. */
  readonly from: number;
  readonly conf: ConfState;
  readonly by: string;
}

/**
 * The configurations of one group in log order. All replicas must report the same configuration at an index.
 */
export class ConfHistory {
  readonly #records: ConfRecord[] = [];

  /** Records a configuration. Returns the replica that reported a conflicting one, if any. */
  learn(from: number, conf: ConfState, by: string): string | undefined {
    const at = this.#records.findLastIndex((held) => held.from <= from);
    const known = this.#records[at];
    if (known !== undefined && isSame(known.conf, conf)) return undefined;
    if (known?.from === from) return known.by;
    this.#records.splice(at + 1, 0, { from, conf, by });
    return undefined;
  }

  /**
   * Returns the configurations whose quorum may have committed the entry at `index`. The leader need not have
   * applied the latest preceding change, but it must have applied the one before in order to propose it.
   */
  before(index: number): readonly ConfState[] {
    const end = this.#records.findLastIndex((held) => held.from < index) + 1;
    return this.#records.slice(Math.max(0, end - 2), end).map((held) => held.conf);
  }
}

function isSame(left: ConfState, right: ConfState): boolean {
  const names = ['voters', 'votersOutgoing', 'learners', 'learnersNext'] as const;
  return (
    left.autoLeave === right.autoLeave && names.every((name) => left[name].join() === right[name].join())
  );
}
