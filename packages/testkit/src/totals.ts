import { failpointDescriptions } from '@flotilla/ports';
import { noSplits, type SplitCounts } from './checkers/moves/split-tally.ts';
import { regionalFaultKinds } from './regions/regional-schedule.ts';
import { formatCoordination, formatSplits, formatTiering, progressSummary } from './report.ts';
import type { SeedRun } from './sim-seeds.ts';
import type { TierCounts } from './tiering/reference-checker.ts';
import { objectFaultKinds } from './tiering/sim-object-store.ts';
import { type CoordinationCounts, emptyCounts } from './workload/coordination/counts.ts';
import { faultKinds } from './world/faults.ts';

const names = [
  'operations',
  'elections',
  'snapshots',
  'incrementalSnapshots',
  'learnerChanges',
  'automaticSplits',
  'signedBatches',
  'crashes',
  'powerCuts',
  'faults',
  'strikes',
  'echoes',
] as const;

/** Columns in the fault table. */
const COLUMNS = 4;
/** The faults of a few seeds can prevent most snapshots. */
const SNAPSHOT_SEEDS_MIN = 20;
const SNAPSHOT_SHARE_MIN = 0.5;

/** Aggregate stats over many seeds. */
export class Totals {
  failed = 0;
  #seeds = 0;
  #virtualMs = 0;
  #digests = 0;
  #twice = 0;
  #hasOnlyProgress = true;
  readonly #progress = { pairs: 0, refusals: 0, longestPairMs: 0, calls: 0, longestCallMs: 0 };
  readonly #sums = new Map<string, number>();
  readonly #coordination = emptyCounts();
  readonly #tiering: TierCounts = { offloaded: 0, relocated: 0, recalled: 0, deleted: 0 };
  readonly #splits = noSplits();
  readonly #faults = new Map<string, number>();
  readonly #failpoints = new Map<string, number>();

  add({ passed, twice, result, progress, checker }: SeedRun): void {
    this.#seeds++;
    if (result.hash !== undefined) this.#hasOnlyProgress = false;
    if (twice) this.#twice++;
    if (!passed) this.failed++;
    if (checker === 'digest') this.#digests++;
    this.#virtualMs += (result.virtualMs ?? 0) + (progress?.virtualMs ?? 0);
    for (const name of ['pairs', 'refusals', 'calls'] as const) this.#progress[name] += progress?.[name] ?? 0;
    for (const name of ['longestPairMs', 'longestCallMs'] as const)
      this.#progress[name] = Math.max(this.#progress[name], progress?.[name] ?? 0);
    for (const name of names) this.#add(name, result[name] ?? 0);
    for (const [name, count] of Object.entries(result.moves ?? {})) this.#add(name, count);
    for (const [name, count] of Object.entries(result.repair ?? {})) this.#add(name, count);
    for (const [name, count] of Object.entries(result.coordination ?? {}))
      this.#coordination[name as keyof CoordinationCounts] += count;
    if ((result.learnerChanges ?? 0) > 0) this.#add('withLearners', 1);
    if (result.signedBatches !== undefined) this.#add('withEvidence', 1);
    if (result.regions !== undefined) this.#add('regional', 1);
    this.#add('doublings', result.doublings ?? 0);
    if ((result.doublings ?? 0) > 0) this.#add('doubled', 1);
    if (result.splits !== undefined) this.#add('withRanges', 1);
    for (const [name, count] of Object.entries(result.splits ?? {}))
      this.#splits[name as keyof SplitCounts] += count;
    if (result.tiering !== undefined) this.#add('tiered', 1);
    for (const [name, count] of Object.entries(result.tiering ?? {}))
      this.#tiering[name as keyof TierCounts] += count;
    this.#add('prefixChecks', result.regions?.prefixChecks ?? 0);
    this.#add('constrained', result.regions?.constrained ?? 0);
    for (const [kind, count] of Object.entries(result.faultCounts ?? {})) add(this.#faults, kind, count);
    for (const [point, count] of Object.entries(result.rare ?? {})) add(this.#failpoints, point, count);
  }

  /** Describes a run of many seeds that has checked too few snapshots to be a test of them. */
  shortfall(): string | undefined {
    const { readSnapshots, lostSnapshots, unopenedSnapshots } = this.#coordination;
    const attempts = readSnapshots + lostSnapshots + unopenedSnapshots;
    if (this.#seeds < SNAPSHOT_SEEDS_MIN || readSnapshots >= SNAPSHOT_SHARE_MIN * attempts) return undefined;
    return `only ${readSnapshots} of ${attempts} snapshots were read, and at least ${100 * SNAPSHOT_SHARE_MIN}% must be`;
  }

  words(realMs: number): string {
    const of = (name: string): number => this.#sums.get(name) ?? 0;
    const passed = this.failed === 0 ? ' passed' : `, ${this.failed} of them failed`;
    const time = `${Math.round(this.#virtualMs / 1000)} s in ${(realMs / 1000).toFixed(1)} s (${Math.round(this.#virtualMs / realMs)} x)`;
    const progress = this.#progress.pairs === 0 ? [] : [progressSummary(this.#progress)];
    if (this.#hasOnlyProgress) return [`${this.#seeds} seeds${passed}`, ...progress, time].join('\n');
    return [
      `${this.#seeds} seeds${passed}: ${of('operations')} operations, ${of('elections')} elections, ` +
        `${of('snapshots')} snapshots, ${of('crashes')} crashes, ${of('powerCuts')} power cuts`,
      ...(this.#coordination.calls === 0 ? [] : [`coordination: ${formatCoordination(this.#coordination)}`]),
      `moves: ${of('begun')} begun, ${of('done')} done, ${of('cancelled')} cancelled, ${of('hit')} with faults in them, ` +
        `${of('restarted')} copies restarted, ${this.#digests} digests that differ`,
      `replicas: ${of('added')} added, ${of('removed')} removed, ${of('repairs')} replacements ordered by self-repair`,
      `read replicas: ${of('withLearners')} seeds, ${of('learnerChanges')} additions and removals, ${of('incrementalSnapshots')} incremental snapshots`,
      `doublings: ${of('doublings')} in ${of('doubled')} seeds`,
      `key ranges: ${of('withRanges')} seeds, ${formatSplits(this.#splits)}, ${of('automaticSplits')} started automatically`,
      `evidence: ${of('withEvidence')} seeds, at least ${of('signedBatches')} signed batches verified`,
      `regions: ${of('regional')} seeds, ${of('constrained')} changes checked against a placement policy, ${of('prefixChecks')} against a placed prefix`,
      `tiering: ${of('tiered')} seeds, ${formatTiering(this.#tiering)} before the faults ended`,
      `faults: ${of('faults')}, and ${of('strikes')} right after a step of a move; ${of('echoes')} writes were delivered twice`,
      `${this.#twice} seeds were run twice to compare the event hashes`,
      this.#faultTable(),
      this.#describeFailpoints(),
      ...progress,
      time,
    ].join('\n');
  }

  /** Formats the count of each fault kind. */
  #faultTable(): string {
    const cells = [...faultKinds, ...regionalFaultKinds, ...objectFaultKinds].map(
      (kind) => `${kind.padEnd(18)}${String(this.#faults.get(kind) ?? 0).padStart(8)}`,
    );
    const rows: string[] = [];
    for (let at = 0; at < cells.length; at += COLUMNS)
      rows.push(`  ${cells.slice(at, at + COLUMNS).join('   ')}`);
    return rows.join('\n');
  }

  #describeFailpoints(): string {
    const points = Object.keys(failpointDescriptions);
    const missing = points.filter((point) => !this.#failpoints.has(point));
    const never = missing.length === 0 ? '' : `; never ${missing.join(', ')}`;
    return `failpoints: ${this.#failpoints.size} of ${points.length} triggered${never}`;
  }

  #add(name: string, count: number): void {
    add(this.#sums, name, count);
  }
}

function add(sums: Map<string, number>, name: string, count: number): void {
  sums.set(name, (sums.get(name) ?? 0) + count);
}
