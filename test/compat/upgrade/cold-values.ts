import assert from 'node:assert/strict';
import type { Db } from '@flotilla/client';
import type { Checkout } from '../../support/process/checkout.ts';
import type { Cluster } from '../../support/process/cluster.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { coldBytesOf } from '../fixture/tiered.ts';
import { command } from './mixed-versions.ts';

const KEYS_PER_PASS = 100;
const VALUE_BYTES = 4_096;

/** Offloads all large values, including those of the dataset, under whichever versions lead at each pass. */
export class ColdValues {
  readonly #cluster: Cluster;
  readonly #db: Db;
  readonly #values = new Map<string, string>();
  #passes = 0;

  private constructor(cluster: Cluster, db: Db) {
    this.#cluster = cluster;
    this.#db = db;
  }

  static async start(cluster: Cluster, db: Db, cli: Checkout): Promise<ColdValues> {
    await db.admin.tierInit(temporaryDirectory());
    await db.admin.tierSet('', 0);
    const values = new ColdValues(cluster, db);
    await values.pass(cli);
    return values;
  }

  /** Replaces half of the last pass's values, and adds as many. Then it offloads, collects and reads all values. */
  async pass(cli: Checkout): Promise<void> {
    const first = (this.#passes++ * KEYS_PER_PASS) / 2;
    const written = Array.from(
      { length: KEYS_PER_PASS },
      (_, at) => [`cold/${first + at}`, `${first} ${at} `.padEnd(VALUE_BYTES, 'x')] as const,
    );
    await this.#db.putMany(written);
    for (const [key, value] of written) this.#values.set(key, value);
    const before = await coldBytesOf(this.#db);
    await cli.output(command(this.#cluster, 'tier run --wait'));
    const offloaded = (await coldBytesOf(this.#db)) - before;
    assert(offloaded >= KEYS_PER_PASS * VALUE_BYTES, `the pass offloaded only ${offloaded} bytes`);
    await cli.output(command(this.#cluster, 'verify --cold'));
    const found = await this.#db.getMany([...this.#values.keys()]);
    assert.deepEqual(
      found.map((record) => record?.text()),
      [...this.#values.values()],
    );
  }
}
