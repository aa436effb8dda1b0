import type { Db } from '../../../packages/client/src/index.ts';
import { type Load, loadOf, type Measurement, type Timing } from '../load.ts';
import type { Target } from '../ratios.ts';
import { measureBesideWatches, measureCommits, measureLoad } from './flotilla.ts';

/** What is measured in a round, and the ratios that are derived from it. */

interface Case {
  readonly name: string;
  /** A load runs against both systems, a function only against Flotilla. */
  readonly run: Load | ((db: Db, timing: Timing) => Promise<Measurement>);
  /** Multiplies the duration of the measurement. */
  readonly stretch?: number;
}

export interface Ratio {
  readonly name: string;
  readonly field: keyof Measurement;
  readonly of: Case;
  /** Another case of Flotilla, or the same case on etcd. Without it, the field itself is the ratio. */
  readonly to?: Case | 'etcd';
  readonly target?: Target;
}

export interface Suite {
  /** In the order of execution. */
  readonly cases: readonly Case[];
  readonly ratios: readonly Ratio[];
}

function onlyFlotilla(name: string, load: Load): Case {
  return { name, run: (db, timing) => measureLoad(db, load, timing) };
}

const transfers: Case = { name: 'transfers, 10,000 accounts', run: loadOf('txn', 128, 10_000) };
const contended: Case = { name: 'transfers, 10 accounts', run: loadOf('txn', 128, 10), stretch: 2 };
const puts = onlyFlotilla('puts, 128 callers', loadOf('put', 128));
const besideWatches: Case = {
  name: 'puts beside 1,000 idle watches',
  run: (db, timing) => measureBesideWatches(db, 1_000, loadOf('put', 128), timing),
};
const across: Case = { name: 'commit across groups', run: (db, timing) => measureCommits(db, 2, timing) };
const within: Case = { name: 'commit within a group', run: (db, timing) => measureCommits(db, 1, timing) };
const put = onlyFlotilla('put, 1 caller', loadOf('put', 1));
const event = onlyFlotilla('put to event', loadOf('watch', 1));

export const coordination: Suite = {
  // Feeds outlive their watches, so the rates without watches come first.
  cases: [transfers, contended, puts, besideWatches, across, within, put, event],
  ratios: [
    { name: 'transfer rate / etcd', field: 'opsPerSecond', of: transfers, to: 'etcd', target: { least: 2 } },
    { name: 'callers that commit, 10 accounts', field: 'served', of: contended, target: { least: 1 } },
    { name: 'commit within a group / put', field: 'p50Ms', of: within, to: put, target: { most: 1.3 } },
    { name: 'commit across groups / put', field: 'p50Ms', of: across, to: put, target: { most: 2.5 } },
    { name: 'put to event / put', field: 'p50Ms', of: event, to: put, target: { most: 1.5 } },
    {
      name: 'put rate with idle watches / without',
      field: 'opsPerSecond',
      of: besideWatches,
      to: puts,
      target: { least: 0.9 },
    },
  ],
};
