import { formatCount, plural } from '../../../packages/base/src/index.ts';
import type { EtcdLoad } from '../etcd/driver.ts';
import { type Load, loadOf, type Timing } from '../lib/load.ts';
import type { Target } from '../lib/ratios.ts';
import { RELEASE } from '../lib/release.ts';
import { measureHandovers, measureHotKey } from './contention.ts';
import { type Found, measureBesideWatches, measureCommits, measureLoad, type Subject } from './flotilla.ts';
import { measureWatchers } from './watchers.ts';

/** What is measured in a round, and the figures that are derived from it. */

export type System = 'flotilla' | 'etcd' | typeof RELEASE;

export interface Case {
  readonly name: string;
  readonly run: (subject: Subject, timing: Timing) => Promise<Found>;
  /** The equivalent for the etcd driver. */
  readonly etcd?: EtcdLoad;
  /** Whether it also runs on the release, through the client of that release. */
  readonly onRelease?: true;
  /** Multiplies the duration of the measurement. */
  readonly stretch?: number;
}

export interface Ratio {
  readonly name: string;
  readonly field: keyof Found;
  readonly of: Case;
  /** Another case of Flotilla, or the same case on another system. Without it, the field itself is the figure. */
  readonly to?: Case | Exclude<System, 'flotilla'>;
  readonly target?: Target;
}

export interface Suite {
  /** In the order of execution. */
  readonly cases: readonly Case[];
  readonly ratios: readonly Ratio[];
  /** Whether it needs a cluster without the feeds of other cases. */
  readonly isAlone?: true;
  /** The shards of that cluster. Default: as for the other cases. */
  readonly shards?: number;
}

function caseOf(name: string, load: Load): Case {
  return { name, run: ({ db }, timing) => measureLoad(db, load, timing) };
}

function rate(name: string, of: Case, to: NonNullable<Ratio['to']>, least: number): Ratio {
  return { name, field: 'opsPerSecond', of, to, target: { least } };
}

function uncontended(): Suite {
  const loads = {
    transactions: loadOf('txn', 32),
    puts: loadOf('put', 128, 10_000),
    gets: loadOf('get', 128, 10_000),
  };
  const cases = Object.entries(loads).map(
    ([name, load]): Case => ({ ...caseOf(`uncontended ${name}`, load), onRelease: true }),
  );
  return { cases, ratios: cases.map((each) => rate(`${each.name} / ${RELEASE}`, each, RELEASE, 0.95)) };
}

function transfers(): Suite {
  const [spread, crowded] = [loadOf('txn', 128, 10_000), loadOf('txn', 128, 10)];
  const many: Case = { ...caseOf('transfers, 10,000 accounts', spread), etcd: spread, onRelease: true };
  const few: Case = { ...caseOf('transfers, 10 accounts', crowded), etcd: crowded, stretch: 2 };
  return {
    cases: [many, few],
    ratios: [
      rate('transfer rate / etcd', many, 'etcd', 2),
      rate(`transfer rate / ${RELEASE}`, many, RELEASE, 0.95),
      { name: 'callers that commit, 10 accounts', field: 'served', of: few, target: { least: 1 } },
    ],
  };
}

function hotKey(): Suite {
  const hot = (how: 'transaction' | 'increment', callers: number): Case => ({
    name: `hot key, ${how}, ${formatCount(callers)} ${callers === 1 ? 'caller' : 'callers'}`,
    run: ({ db }, timing) => measureHotKey(db, how, callers, timing),
  });
  const alone = hot('transaction', 1);
  const [reading, adding] = [
    [hot('transaction', 100), hot('transaction', 2_000)],
    [hot('increment', 100), hot('increment', 2_000)],
  ];
  const ratiosOf = (of: Case, least: number): Ratio[] => [
    rate(`${of.name} / transaction, 1 caller`, of, alone, least),
    { name: `${of.name}: unknown outcomes`, field: 'unknown', of, target: 'none' },
  ];
  return {
    cases: [alone, ...reading, hot('increment', 1), ...adding],
    ratios: [...reading.flatMap((of) => ratiosOf(of, 0.7)), ...adding.flatMap((of) => ratiosOf(of, 5))],
  };
}

function locks(): Suite {
  // One of the callers holds the lock.
  const callers = 101;
  const of: Case = {
    name: 'lock handovers, 100 waiters',
    run: ({ db }, timing) => measureHandovers(db, callers, timing),
    etcd: { ...loadOf('put', callers), workload: 'lock' },
    onRelease: true,
  };
  return {
    cases: [of],
    ratios: [
      rate('lock handovers / etcd', of, 'etcd', 1),
      rate(`lock handovers / ${RELEASE}`, of, RELEASE, 0.95),
      { name: 'overtaken waiters', field: 'overtaken', of, target: 'none' },
    ],
  };
}

function latency(): Suite {
  const across: Case = {
    name: 'commit across groups',
    run: ({ db }, timing) => measureCommits(db, 2, timing),
  };
  const within: Case = {
    name: 'commit within a group',
    run: ({ db }, timing) => measureCommits(db, 1, timing),
  };
  const put = caseOf('put, 1 caller', loadOf('put', 1));
  const event = caseOf('put to event', loadOf('watch', 1));
  return {
    cases: [across, within, put, event],
    ratios: [
      { name: 'commit within a group / put', field: 'p50Ms', of: within, to: put, target: { most: 1.3 } },
      { name: 'commit across groups / put', field: 'p50Ms', of: across, to: put, target: { most: 2.5 } },
      { name: 'put to event / put', field: 'p50Ms', of: event, to: put, target: { most: 1.5 } },
    ],
  };
}

function watches(count: number): Suite {
  const beside = (kind: 'key' | 'prefix', watched: number): Case => ({
    name: `puts beside ${formatCount(watched)} ${kind} watches`,
    run: (subject, timing) => measureBesideWatches(subject, kind, watched, loadOf('put', 128), timing),
  });
  const puts = caseOf('puts, 128 callers', loadOf('put', 128));
  const [keys, of] = [beside('key', Math.ceil(count / 10)), beside('prefix', count)];
  return {
    isAlone: true,
    cases: [puts, keys, of],
    ratios: [
      rate(`${keys.name} / without`, keys, puts, 0.9),
      rate(`${of.name} / without`, of, puts, 0.8),
      { name: 'per prefix watch: ms to open', field: 'openMs', of },
      { name: 'per prefix watch: KiB in each store', field: 'storeKiB', of },
      { name: 'per prefix watch: KiB in the client', field: 'clientKiB', of },
    ],
  };
}

function watchers(): Suite {
  // The first case also compiles the code of the others.
  const rows = [100, 1, 1_000].flatMap((count) => [16, 1].map((writers) => ({ count, writers })));
  const cases = rows.map(({ count, writers }): Case => {
    const load = loadOf('watch', writers);
    return {
      name: `${plural(count, 'watcher')}, ${plural(writers, 'writer')}`,
      run: (subject, timing) => measureWatchers(subject, count, load, timing),
      etcd: { ...load, watchers: count },
      onRelease: true,
      stretch: count === 1_000 ? 4 : 2,
    };
  });
  const ratios = cases.flatMap((of, at): Ratio[] => {
    const { count } = rows[at] as (typeof rows)[number];
    const ratio = (what: string, field: keyof Found, to: 'etcd' | typeof RELEASE, most?: number): Ratio => ({
      name: `${of.name}: ${what} / ${to}`,
      field,
      of,
      to,
      ...(most !== undefined && { target: { most } }),
    });
    return [
      ratio('CPU per event', 'eventUs', RELEASE),
      ratio('CPU per event', 'eventUs', 'etcd', count > 1 ? 2 : undefined),
      ratio('p99 of delivery', 'p99Ms', 'etcd', count === 100 ? 1.5 : undefined),
    ];
  });
  // As many as `flotilla store` creates.
  return { isAlone: true, shards: 256, cases, ratios };
}

/**
 * The groups of rows, in the order of execution. The comparison with the release is first, so that both clusters have done
 * the same work. Feeds outlive their watches, so `latency` is the last on its cluster.
 */
export function suitesOf(watchCount: number): Readonly<Record<string, Suite>> {
  return {
    uncontended: uncontended(),
    transfers: transfers(),
    'hot-key': hotKey(),
    locks: locks(),
    latency: latency(),
    watches: watches(watchCount),
    watchers: watchers(),
  };
}
