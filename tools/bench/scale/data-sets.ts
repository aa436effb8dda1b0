import { execFileSync } from 'node:child_process';
import { cpSync, createWriteStream, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { formatBytes, formatCount } from '../../../packages/base/src/index.ts';
import { benchKey } from '../../../packages/cli/src/measure/bench/operations.ts';
import { randomValue } from '../../../packages/cli/src/measure/bench/random.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { outputOf } from '../../../test/support/process/application.ts';
import type { Checkout } from '../../../test/support/process/checkout.ts';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { loadOnce } from '../compare/data-set.ts';
import { type Layout, type LocalCluster, withCluster } from '../compare/flotilla.ts';

export interface DataSet {
  readonly records: number;
  readonly valueBytes: number;
}

/** The two groups of `flotilla dev`. */
export const layout: Layout = { stores: 3, shards: 64 };

const CALL_BYTES = 8_388_608;

export function describeData({ records, valueBytes }: DataSet): string {
  return `${formatCount(records)} × ${formatBytes(valueBytes)}`;
}

/** Yields the records in parts of a size that an application would pass to `putMany`. */
function* partsOf(data: DataSet): Generator<(readonly [Uint8Array, Uint8Array])[]> {
  const step = Math.ceil(CALL_BYTES / data.valueBytes);
  for (let first = 0; first < data.records; first += step) {
    const length = Math.min(step, data.records - first);
    yield Array.from({ length }, (_, at) => [benchKey(first + at), randomValue(data.valueBytes)] as const);
  }
}

/** `onStored` receives the number of records so far, and returns false to stop. */
export async function putAll(
  db: Db,
  data: DataSet,
  onStored: (records: number) => boolean = () => true,
): Promise<void> {
  let stored = 0;
  for (const part of partsOf(data)) {
    await db.putMany(part);
    stored += part.length;
    if (!onStored(stored)) return;
  }
}

export function endpointsOf({ stores }: LocalCluster): string {
  return `--endpoints=${stores.map(({ address }) => address).join()}`;
}

/** Runs a cluster in a new directory, which `prepare` may fill, and deletes it afterwards. */
export async function withScratchCluster<T>(
  checkout: Checkout,
  shape: Layout,
  use: (cluster: LocalCluster, directory: string) => Promise<T>,
  prepare?: (directory: string) => void,
): Promise<T> {
  const directory = temporaryDirectory();
  prepare?.(directory);
  // Writing back earlier files would slow the measurement.
  execFileSync('sync', ['--file-system', directory]);
  const result = await withCluster(checkout, directory, shape, (cluster) => use(cluster, directory));
  rmSync(directory, { recursive: true });
  return result;
}

/** The loaded clusters, backups and input files of the data sets. Each is made on first use, and then kept. */
export class DataStore {
  readonly #parent: string;

  constructor(parent: string) {
    this.#parent = parent;
  }

  /** Runs a copy of the loaded cluster. */
  async withCopy<T>(
    checkout: Checkout,
    data: DataSet,
    use: (cluster: LocalCluster, directory: string) => Promise<T>,
  ): Promise<T> {
    const loaded = await this.#once(checkout.name, data, (directory) =>
      withCluster(checkout, directory, layout, ({ db }) => putAll(db, data)),
    );
    const filter = (path: string): boolean => !path.endsWith('.sock');
    return withScratchCluster(checkout, layout, use, (copy) =>
      cpSync(loaded, copy, { recursive: true, filter }),
    );
  }

  /** Returns the directory of a backup. */
  async backup(checkout: Checkout, data: DataSet): Promise<string> {
    const parent = await this.#once(`${checkout.name} backup`, data, (directory) =>
      this.withCopy(checkout, data, async (cluster) => {
        await outputOf(checkout.spawn(['backup', 'create', join(directory, 'files'), endpointsOf(cluster)]));
      }),
    );
    return join(parent, 'files');
  }

  /** Returns a file for `flotilla load`. */
  async inputFile(data: DataSet): Promise<string> {
    function* chunks(): Generator<string> {
      for (const part of partsOf(data))
        yield part
          .map(
            ([key, value]) =>
              `{"key":"${Buffer.from(key)}","valueHex":"${Buffer.from(value).toString('hex')}"}\n`,
          )
          .join('');
    }
    const write = (directory: string): Promise<void> =>
      pipeline(chunks(), createWriteStream(join(directory, 'records.jsonl')));
    return join(await this.#once('input', data, write), 'records.jsonl');
  }

  async #once(name: string, data: DataSet, make: (directory: string) => Promise<void>): Promise<string> {
    const directory = join(this.#parent, `${name.replaceAll(' ', '-')}-${data.records}x${data.valueBytes}`);
    await loadOnce(directory, () => make(directory));
    return directory;
  }
}
