import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { ClusterStatus, Db } from '@flotilla/client';
import { type Checkout, workingTree } from '../../support/process/checkout.ts';
import { freePorts, temporaryDirectory } from '../../support/process/resources.ts';
import type { Running } from '../../support/process/running.ts';
import { settled } from '../../support/process/shards.ts';
import { pause } from '../../support/process/waits.ts';
import { compareVersions } from '../releases.ts';

export const STORES: readonly string[] = ['s1', 's2', 's3'];
export const SHARDS = 12;

const TIMEOUT_MS = 30_000;

/** With these flags, collections delete objects within a run. Each has the first version that accepts it. */
const TIER_FLAGS = { '--tier-upload-timeout=15s': '0.3.0', '--tier-retention=0s': '0.4.0' };

function tierFlagsOf(version: Checkout): string[] {
  return Object.entries(TIER_FLAGS)
    .filter(([, since]) => version === workingTree || compareVersions(version.name, since) >= 0)
    .map(([flag]) => flag);
}

/** Three store processes, each of which can run a different version. */
export class MixedCluster {
  readonly #directory = temporaryDirectory();
  readonly #addresses: readonly string[];
  readonly #running = new Map<string, Running>();
  readonly #versions = new Map<string, Checkout>();
  readonly #started: { readonly label: string; readonly store: Running }[] = [];

  private constructor(firstPort: number) {
    this.#addresses = STORES.map((_, index) => `127.0.0.1:${firstPort + index}`);
  }

  static async allocate(): Promise<MixedCluster> {
    return new MixedCluster(await freePorts(STORES.length));
  }

  /** Starts all stores and creates data groups 1 and 2. */
  async bootstrap(version: Checkout): Promise<void> {
    await Promise.all(STORES.map((id) => this.start(id, version)));
    await using db = await this.connect(version);
    await db.admin.join({ 1: STORES, 2: STORES });
    await settled(db);
  }

  get #isMixed(): boolean {
    return new Set(this.#versions.values()).size > 1;
  }

  data(id: string): string {
    return join(this.#directory, id);
  }

  /** Starts a store without waiting for it. */
  spawn(id: string, version: Checkout): Running {
    const own = this.#addresses[STORES.indexOf(id)];
    const store = version.spawn([
      'store',
      '--json',
      `--id=${id}`,
      `--data=${this.data(id)}`,
      `--listen=${own}`,
      `--join=${this.#addresses.filter((address) => address !== own).join(',')}`,
      `--bootstrap=${STORES.join(',')}`,
      `--shards=${SHARDS}`,
      ...tierFlagsOf(version),
    ]);
    this.#running.set(id, store);
    this.#versions.set(id, version);
    this.#started.push({ label: `${id} (${version.name})`, store });
    return store;
  }

  async start(id: string, version: Checkout): Promise<void> {
    await this.spawn(id, version).event('ready');
  }

  async stop(id: string, signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const store = this.#running.get(id);
    assert(store?.running, `store ${id} exited unexpectedly`);
    const { code } = await store.stop(signal);
    if (signal === 'SIGTERM') assert.equal(code, 0, `store ${id} exited with ${code}`);
  }

  async connect(version: Checkout): Promise<Db> {
    const { connect } = await version.import('@flotilla/client');
    return connect({ endpoints: this.#addresses, timeoutMs: TIMEOUT_MS });
  }

  /** The arguments that run a space-separated command against this cluster. */
  command(line: string, stores: readonly string[] = STORES): string[] {
    const endpoints = stores.map((id) => this.#addresses[STORES.indexOf(id)]);
    return [...line.split(' '), `--endpoints=${endpoints.join(',')}`, `--timeout=${TIMEOUT_MS}ms`];
  }

  /** Waits until `flotilla status` of that version reports a healthy cluster, or no problem but mixed versions. */
  async healthy(version: Checkout): Promise<void> {
    const deadline = performance.now() + TIMEOUT_MS;
    for (;;) {
      const { code, out, err } = await version.run(this.command('status --json'));
      const { problems = [] }: Partial<ClusterStatus> = code === 2 ? JSON.parse(out) : {};
      const warnings = problems.filter(({ severity }) => severity !== 'advice').map(({ what }) => what);
      if (code === 0 || (this.#isMixed && warnings.join() === 'the stores run 2 versions')) return;
      assert(performance.now() < deadline, `status (${version.name}) is not healthy:\n${out}${err}`);
      await pause(250);
    }
  }

  /** Error-level log lines of every process so far. An automatic repair could otherwise hide an incompatibility. */
  loggedErrors(): string[] {
    return this.#started.flatMap(({ store }) => store.err.filter((line) => line.includes('"level":"error"')));
  }

  logTails(): string {
    return this.#started
      .map(({ label, store }) => [`--- ${label}`, ...store.err.slice(-12)].join('\n'))
      .join('\n');
  }
}
