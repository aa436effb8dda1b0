import { createReadStream, globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { type Checkout, workingTree } from '../../../test/compat/checkout.ts';
import { installRelease } from '../../../test/compat/releases.ts';
import { temporaryDirectory } from '../../../test/process/harness/resources.ts';
import { type EtcdCluster, startEtcd } from '../etcd/cluster.ts';
import { EtcdDriver } from '../etcd/driver.ts';
import type { Load, Timing } from '../load.ts';
import { progress } from '../program.ts';
import { dataSetOf, loadOnce } from './data-set.ts';
import { fill, measure, withCluster } from './flotilla.ts';
import { describe, type Found, type Round } from './report.ts';
import { type Case, RELEASE, type Subject } from './rows.ts';

type Measure = (load: Load, timing: Timing) => Promise<Found>;

/** The kernel may have evicted a data set from the page cache while other clusters ran. */
async function cacheStateFiles(directory: string): Promise<void> {
  for (const file of globSync(['**/*.table', '**/snap/db'], { cwd: directory }))
    await finished(createReadStream(join(directory, file), { highWaterMark: 1_048_576 }).resume());
}

async function withEtcd(directory: string, use: (cluster: EtcdCluster) => Promise<void>): Promise<void> {
  const cluster = await startEtcd(directory);
  await use(cluster).finally(() => cluster.stop());
}

/** Runs rounds of cases, with one cluster at a time. */
export class Runner {
  readonly #cases: readonly Case[];
  readonly #timing: Timing;
  /** Holds the data sets that are loaded only once. */
  readonly #dataDirectory: string;
  #driver: EtcdDriver | undefined;
  #release: Checkout | undefined;

  constructor(cases: readonly Case[], timing: Timing, dataDirectory: string) {
    this.#cases = cases;
    this.#timing = timing;
    this.#dataDirectory = dataDirectory;
  }

  /** Does the work that all rounds share. */
  async prepare(): Promise<void> {
    const needs = (system: Subject['system']): boolean =>
      this.#cases.some(({ subject }) => subject.system === system);
    if (needs('etcd')) this.#driver = await EtcdDriver.build();
    if (needs('release')) {
      progress(`installing ${RELEASE}`);
      this.#release = installRelease(RELEASE);
    }
    for (const { subject, load } of this.#cases) {
      if (subject.isReused !== true) continue;
      const directory = dataSetOf(this.#dataDirectory, subject.system, load);
      await loadOnce(directory, () =>
        subject.system === 'etcd'
          ? withEtcd(directory, (cluster) => (this.#driver as EtcdDriver).fill(cluster, load))
          : withCluster(workingTree, directory, subject.layout, ({ db }) => fill(db, load)),
      );
    }
  }

  async round(): Promise<Round> {
    const round = new Map<Case, Found>();
    const { warmupSeconds, seconds } = this.#timing;
    for (const subject of new Set(this.#cases.map((each) => each.subject))) {
      const cases = this.#cases.filter((each) => each.subject === subject);
      await this.#withSubject(subject, (cases[0] as Case).load, async (run) => {
        for (const each of cases) {
          const { load, stretch } = each;
          const found = await run(load, {
            warmupSeconds: warmupSeconds * stretch.warmup,
            seconds: seconds * stretch.seconds,
          });
          progress(`  ${describe(each, found)}`);
          round.set(each, found);
        }
      });
    }
    return round;
  }

  /** Starts the subject's cluster with every key of `data` stored. */
  async #withSubject(subject: Subject, data: Load, use: (run: Measure) => Promise<void>): Promise<void> {
    const { isReused = false, system, layout } = subject;
    const directory = isReused ? dataSetOf(this.#dataDirectory, system, data) : temporaryDirectory();
    if (isReused) await cacheStateFiles(directory);
    if (system === 'etcd') {
      const driver = this.#driver as EtcdDriver;
      await withEtcd(directory, async (cluster) => {
        if (!isReused) await driver.fill(cluster, data);
        await use((load, timing) => driver.measure(cluster, load, timing));
      });
    } else {
      const checkout = system === 'release' ? (this.#release as Checkout) : workingTree;
      await withCluster(checkout, directory, layout, async (cluster) => {
        if (!isReused) await fill(cluster.db, data);
        await use((load, timing) => measure(cluster, load, timing));
      });
    }
    if (!isReused) rmSync(directory, { recursive: true });
  }
}
