import { formatCount } from '../../../packages/base/src/index.ts';
import { installRelease } from '../../../test/compat/releases.ts';
import { type Checkout, workingTree } from '../../../test/support/process/checkout.ts';
import type { Timing } from '../lib/load.ts';
import { median, printLine, printTable, progress } from '../lib/program.ts';
import { ratioCells, ratioTitles, type Target } from '../lib/ratios.ts';
import { COST_KEPT, RATE_KEPT, RELEASE } from '../lib/release.ts';
import { type DataSet, type DataStore, describeData } from './data-sets.ts';
import { CALLERS, PUTS_PER_STORE, putRate, replicaCost } from './groups.ts';
import { type Outcome, operations } from './operations.ts';

/** The table of targets: which figures each row divides. */

export const targetIds = [
  'join',
  'double',
  'rebuild',
  'restore',
  'load',
  'busy',
  'linear',
  'groups',
  'stores',
] as const;

export interface Settings {
  readonly small: DataSet;
  readonly large: DataSet;
  /** Stored keys in the rows groups and stores. */
  readonly keys: number;
  readonly store: DataStore;
  /** Applies only to the release. */
  readonly windowMs: number;
  readonly timing: Timing;
}

interface Figure {
  readonly value: number;
  readonly isEstimate?: boolean;
}

type Measure = () => Promise<Figure>;

interface Row {
  readonly id: (typeof targetIds)[number];
  readonly name: string;
  readonly unit: string;
  readonly measured: Measure;
  readonly reference: Measure;
  /** Default: the measured figure divided by the reference. */
  readonly ratio?: (measured: number, reference: number) => number;
  readonly target?: Target;
}

type Operation = keyof typeof operations;
type System = 'current' | 'release';

const SIZE_FACTOR = 10;
const labels = {
  join: '`join`',
  double: 'Doubling',
  rebuild: 'Rebuild of a wiped store',
  restore: '`restore`',
} as const;

/** Runs each measurement once per round, however many rows use it. */
class Measurements {
  readonly #settings: Settings;
  readonly #found = new Map<string, unknown>();
  #release: Checkout | undefined;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  nextRound(): void {
    this.#found.clear();
  }

  of(system: System, operation: Operation, data: DataSet, field: keyof Outcome = 'seconds'): Measure {
    const { store, timing } = this.#settings;
    const windowMs = system === 'release' ? this.#settings.windowMs : Number.POSITIVE_INFINITY;
    return async () => {
      const outcome = await this.#once(system, `${operation}, ${describeData(data)}`, (checkout) =>
        operations[operation]({ checkout, data, store, windowMs, timing }),
      );
      return { value: Number(outcome[field]), isEstimate: field === 'seconds' && outcome.isEstimate };
    };
  }

  ofLayout(measure: typeof putRate, count: number): Measure {
    const { keys, timing } = this.#settings;
    return async () => ({
      value: await this.#once('current', `${measure.name}, ${count}`, (checkout) =>
        measure(checkout, count, keys, timing),
      ),
    });
  }

  async #once<T>(system: System, what: string, measure: (checkout: Checkout) => Promise<T>): Promise<T> {
    if (system === 'release') this.#release ??= installRelease(RELEASE);
    const checkout = system === 'release' ? (this.#release as Checkout) : workingTree;
    const name = `${checkout.name}, ${what}`;
    if (!this.#found.has(name)) {
      this.#found.set(name, await measure(checkout));
      progress(`  ${name}: ${JSON.stringify(this.#found.get(name))}`);
    }
    return this.#found.get(name) as T;
  }
}

function rowsOf({ small, large }: Settings, found: Measurements): Row[] {
  const speed = (id: Row['id'], label: string, operation: Operation, data: DataSet): Row => ({
    id,
    name: `${label}, ${describeData(data)}: speed to ${RELEASE}`,
    unit: ' s',
    measured: found.of('current', operation, data),
    reference: found.of('release', operation, data),
    ratio: (measured, reference) => reference / measured,
    target: RATE_KEPT,
  });
  const busy = (
    name: string,
    unit: string,
    field: keyof Outcome,
    reference: Measure,
    target: Target,
  ): Row => ({
    id: 'busy',
    name: `The same: ${name}`,
    unit,
    measured: found.of('current', 'busyJoin', small, field),
    reference,
    target,
  });
  const tenth = { ...large, records: Math.ceil(large.records / SIZE_FACTOR) };
  const growth = (operation: keyof typeof labels): Row[] => {
    const sides = (field: keyof Outcome): Pick<Row, 'id' | 'measured' | 'reference'> => ({
      id: 'linear',
      measured: found.of('current', operation, large, field),
      reference: found.of('current', operation, tenth, field),
    });
    const name = `${labels[operation]}, ${describeData(large)} to a tenth`;
    return [
      { ...sides('seconds'), name: `${name}: time`, unit: ' s', target: { most: 1.2 * SIZE_FACTOR } },
      { ...sides('peakMiB'), name: `${name}: memory`, unit: ' MiB', target: { most: 1.5 } },
    ];
  };
  return [
    ...(['join', 'double', 'rebuild', 'restore'] as const).flatMap((id) =>
      [small, large].map((data) => speed(id, labels[id], id, data)),
    ),
    ...[small, large].map((data) => speed('load', '`putMany`', 'putMany', data)),
    ...[small, large].map((data) => speed('load', '`flotilla load`', 'load', data)),
    speed('busy', '`join` at half of the maximum load', 'busyJoin', small),
    busy(
      'client p99 to that before',
      ' ms',
      'p99DuringMs',
      found.of('current', 'busyJoin', small, 'p99BeforeMs'),
      { most: 2 },
    ),
    busy(
      `median pause to ${RELEASE}`,
      ' ms',
      'pauseMs',
      found.of('release', 'busyJoin', small, 'pauseMs'),
      COST_KEPT,
    ),
    {
      id: 'busy',
      name: 'The same: 1 if no request failed',
      unit: ' failed',
      measured: found.of('current', 'busyJoin', small, 'failures'),
      reference: found.of('release', 'busyJoin', small, 'failures'),
      ratio: (failures) => Number(failures === 0),
      target: { least: 1 },
    },
    ...(['join', 'double', 'rebuild', 'restore'] as const).flatMap(growth),
    {
      id: 'groups',
      name: `Puts/s, ${CALLERS} callers, 64 groups to one`,
      unit: '/s',
      measured: found.ofLayout(putRate, 64),
      reference: found.ofLayout(putRate, 1),
      target: { least: 0.6 },
    },
    {
      id: 'stores',
      name: `CPU per put and replica, ${PUTS_PER_STORE} puts/s per store, 9 stores to 3`,
      unit: ' µs',
      measured: found.ofLayout(replicaCost, 9),
      reference: found.ofLayout(replicaCost, 3),
      target: { most: 1.2 },
    },
  ];
}

function medianText(figures: readonly Figure[], unit: string): string {
  const value = median(figures.map((figure) => figure.value));
  const text = value < 100 ? String(Number(value.toPrecision(3))) : formatCount(value);
  return `${figures.some(({ isEstimate }) => isEstimate) ? '~' : ''}${text}${unit}`;
}

export async function printTargets(
  ids: readonly string[],
  settings: Settings,
  roundCount: number,
): Promise<void> {
  const found = new Measurements(settings);
  const results = rowsOf(settings, found)
    .filter(({ id }) => ids.includes(id))
    .map((row) => ({ row, measured: [] as Figure[], reference: [] as Figure[], values: [] as number[] }));
  for (let round = 1; round <= roundCount; round++) {
    progress(`round ${round} of ${roundCount}`);
    found.nextRound();
    for (const { row, measured, reference, values } of results) {
      const [ours, theirs] = [await row.measured(), await row.reference()];
      measured.push(ours);
      reference.push(theirs);
      values.push(row.ratio?.(ours.value, theirs.value) ?? ours.value / theirs.value);
    }
  }
  printTable(
    ['Ratio', 'Measured', 'Reference', ...ratioTitles],
    results.map(({ row, measured, reference, values }) => [
      row.name,
      medianText(measured, row.unit),
      medianText(reference, row.unit),
      ...ratioCells({ ...row, values }),
    ]),
  );
  if (results.some(({ reference }) => reference.some(({ isEstimate }) => isEstimate)))
    printLine(
      `~ Extrapolated from the progress of ${RELEASE} in at least ${settings.windowMs / 1_000} s and a tenth of the work.\n`,
    );
}
