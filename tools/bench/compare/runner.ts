import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { installRelease } from '../../../test/compat/releases.ts';
import { type Checkout, workingTree } from '../../../test/support/process/checkout.ts';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { type EtcdCluster, withEtcd, withLoadedEtcd } from '../etcd/cluster.ts';
import { EtcdDriver } from '../etcd/driver.ts';
import { warmUp } from '../lib/closed-loop.ts';
import { requirePrograms } from '../lib/external.ts';
import type { Timing } from '../lib/load.ts';
import { progress } from '../lib/program.ts';
import { ratesDuring } from '../lib/rates.ts';
import { RELEASE } from '../lib/release.ts';
import { diskReadBytes } from '../lib/vitals.ts';
import type { Case, Subject } from './cases.ts';
import { dataSetOf, loadOnce, tableBytes } from './data-set.ts';
import { DiskControl } from './disk-control.ts';
import { measureFio, writeFioFile } from './fio.ts';
import { fill, fillAndCompact, type LocalCluster, measure, stepOf, withCluster } from './flotilla.ts';
import { describe, type Found, type Round } from './report.ts';
import { withSecondClient } from './second-client.ts';

type Measure = (each: Case, timing: Timing) => Promise<Found>;

/** Runs rounds of cases, with one cluster at a time. */
export class Runner {
  readonly #cases: ReadonlyMap<Subject, readonly Case[]>;
  readonly #timing: Timing;
  readonly #warmupOperations: number;
  /** Holds the release, and the data sets that are loaded only once. */
  readonly #dataDirectory: string;
  readonly #checkouts = new Map<Subject['system'], Checkout>([['flotilla', workingTree]]);
  #driver: EtcdDriver | undefined;
  #disk: DiskControl | undefined;

  constructor(cases: readonly Case[], timing: Timing, dataDirectory: string, warmupOperations = 0) {
    this.#cases = Map.groupBy(cases, ({ subject }) => subject);
    this.#timing = timing;
    this.#warmupOperations = warmupOperations;
    this.#dataDirectory = dataDirectory;
  }

  /** Does the work that all rounds share. */
  async prepare(): Promise<void> {
    const cases = [...this.#cases.values()].flat();
    const needs = (system: Subject['system']): boolean =>
      cases.some(({ subject }) => subject.system === system);
    if (needs('fio')) requirePrograms(['fio'], 'fio');
    if (needs('etcd')) this.#driver = await EtcdDriver.build();
    if (cases.some(({ disk }) => disk !== undefined)) this.#disk = await DiskControl.build();
    if (needs(RELEASE)) {
      progress(`installing ${RELEASE}`);
      this.#checkouts.set(RELEASE, installRelease(RELEASE, join(this.#dataDirectory, `release-${RELEASE}`)));
    }
    for (const subject of this.#cases.keys()) {
      if (subject.isReused !== true) continue;
      const directory = this.#directoryOf(subject);
      await loadOnce(directory, () => this.#load(subject, directory));
    }
  }

  /** Calls `onMeasured` after each case, with the results so far. */
  async round(onMeasured?: (each: Case, round: Round) => void): Promise<Round> {
    const round = new Map<Case, Found>();
    const { warmupSeconds, seconds } = this.#timing;
    for (const [subject, cases] of this.#cases) {
      const directory = this.#directoryOf(subject);
      await this.#withSubject(subject, directory, async (run) => {
        for (const each of cases) {
          const { disk, stretch } = each;
          const timing = {
            warmupSeconds: warmupSeconds * stretch.warmup,
            seconds: seconds * stretch.seconds,
          };
          const found = await (disk === undefined
            ? run(each, timing)
            : (this.#disk as DiskControl).during(disk, directory, () => run(each, timing)));
          progress(`  ${describe(each, found)}`);
          round.set(each, found);
          onMeasured?.(each, round);
        }
      });
      if (subject.isReused !== true) rmSync(directory, { recursive: true });
    }
    return round;
  }

  #directoryOf({ isReused, system, data, records }: Subject): string {
    return isReused === true ? dataSetOf(this.#dataDirectory, system, data, records) : temporaryDirectory();
  }

  #load({ system, layout, data, records }: Subject, directory: string): Promise<void> {
    if (system === 'fio') return writeFioFile(directory, data);
    if (system === 'etcd')
      return withEtcd(directory, (cluster) => (this.#driver as EtcdDriver).fill(cluster, data));
    const checkout = this.#checkouts.get(system) as Checkout;
    return withCluster(checkout, directory, layout, (cluster) => fillAndCompact(cluster, data, records));
  }

  /** Starts the subject's cluster with all its data stored. */
  #withSubject(subject: Subject, directory: string, use: (run: Measure) => Promise<void>): Promise<void> {
    const { isReused = false, system, layout, data, records, memory } = subject;
    if (system === 'fio') return use(({ load }, timing) => measureFio(directory, load, timing));
    if (system === 'etcd') {
      const run = (cluster: EtcdCluster): Promise<void> =>
        use((each, timing) => this.#measureEtcd(cluster, each, timing));
      if (isReused) return withEtcd(directory, run);
      return withLoadedEtcd(directory, (cluster) => (this.#driver as EtcdDriver).fill(cluster, data), run);
    }
    const env = {
      ...layout.env,
      ...this.#disk?.environment,
      ...(memory === undefined ? {} : { FLOTILLA_MEMORY: memory }),
    };
    const size = records === undefined ? {} : { tableBytes: tableBytes(directory) / layout.stores };
    return withCluster(
      this.#checkouts.get(system) as Checkout,
      directory,
      { ...layout, env },
      async (cluster) => {
        if (!isReused) await fill(cluster.db, data, records);
        await use(async (each, timing) => {
          if (each.cachedBy !== undefined)
            await warmUp(each.cachedBy.callers, this.#warmupOperations, stepOf(cluster.db, each.cachedBy));
          await warmUp(each.load.callers, this.#warmupOf(each), stepOf(cluster.db, each.load, records));
          const run = (): Promise<Found> => this.#measureStores(cluster, each, timing);
          if (each.beside === undefined) return { ...(await run()), ...size };
          const [found, second] = await withSecondClient(cluster, each.beside, timing, run);
          return { ...found, besidePerSecond: second.opsPerSecond };
        });
      },
    );
  }

  #warmupOf({ warmupScale = 0 }: Case): number {
    return Math.ceil(this.#warmupOperations * warmupScale);
  }

  async #measureStores(cluster: LocalCluster, { subject, load, disk }: Case, timing: Timing): Promise<Found> {
    const [found, [delayed = 0]] = await Promise.all([
      measure(cluster, load, timing, subject.records),
      ratesDuring(timing, () => [this.#disk?.delayedReads() ?? 0]),
    ]);
    return disk === 'slow' ? { ...found, delayedPerOp: delayed / found.opsPerSecond } : found;
  }

  async #measureEtcd(cluster: EtcdCluster, each: Case, timing: Timing): Promise<Found> {
    const driver = this.#driver as EtcdDriver;
    await driver.warmUp(cluster, each.load, this.#warmupOf(each));
    const [found, [bytes = 0]] = await Promise.all([
      driver.measure(cluster, each.load, timing),
      ratesDuring(timing, () => [diskReadBytes(cluster.pids)]),
    ]);
    return { ...found, diskBytesPerOp: bytes / found.opsPerSecond };
  }
}
