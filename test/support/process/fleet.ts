import { join } from 'node:path';
import { Cluster, type ClusterOptions } from './cluster.ts';
import { call } from './in-process.ts';
import { waitForExit } from './processes.ts';
import type { Proxies } from './proxies.ts';
import { freePorts, temporaryDirectory } from './resources.ts';
import { commandLine, type Result, type Running, runShell } from './running.ts';

/**
 * Kills and restarts the store processes of one cluster. A store is either managed by `flotilla dev` or
 * standalone (started with `flotilla store`).
 */

export interface BootstrapOptions {
  /** The first three stores bootstrap the cluster; the others join. */
  readonly stores: number;
  readonly shards: number;
  /** Proxies for traffic between stores. */
  readonly doors?: Proxies;
  /** By store ID. */
  readonly regions?: Readonly<Record<string, string>>;
  /** More arguments for each of these stores. */
  readonly args?: readonly string[];
}

interface StoreEntry {
  readonly address: string;
  readonly data: string;
  /** Undefined while `dev` manages the process. */
  running: Running | undefined;
  /** Shell command that restarts the store. Undefined until `dev` has printed it. */
  command: string | undefined;
  isDown: boolean;
}

/** One process run of a standalone store. */
export interface ProcessRun {
  readonly id: string;
  readonly running: Running;
}

const HOST = '127.0.0.1';
const BOOTSTRAP_STORES = 3;

export class Fleet {
  /** The underlying `dev` cluster, if any. */
  readonly #cluster: Cluster | undefined;
  readonly #stores = new Map<string, StoreEntry>();
  readonly #runs: ProcessRun[] = [];

  private constructor(cluster: Cluster | undefined) {
    this.#cluster = cluster;
  }

  /** Bootstraps a cluster of standalone stores s1, s2, … with no data groups. */
  static async bootstrap({
    stores,
    shards,
    doors,
    regions = {},
    args = [],
  }: BootstrapOptions): Promise<Fleet> {
    const fleet = new Fleet(undefined);
    const ids = idsFrom(1, stores);
    const bootstrapIds = ids.slice(0, BOOTSTRAP_STORES);
    const bootstrap = ['--bootstrap', bootstrapIds.join(','), '--shards', String(shards)];
    const port = await freePorts(stores);
    const endpoints = ids.map((_, at) => `${HOST}:${port + at}`);
    const directory = temporaryDirectory();
    const dialled = doors ? await Promise.all(ids.map((id, at) => doors.open(id, port + at))) : endpoints;
    ids.forEach((id, at) => {
      const others = dialled.slice(0, BOOTSTRAP_STORES).filter((address) => address !== dialled[at]);
      const advertise = doors ? ['--advertise', dialled[at] as string] : [];
      const region = regions[id] === undefined ? [] : ['--region', regions[id]];
      const more = [...args, ...advertise, ...region, ...(bootstrapIds.includes(id) ? bootstrap : [])];
      fleet.#addStore(id, endpoints[at] as string, join(directory, id), others, more);
    });
    await fleet.revive(...ids);
    return fleet;
  }

  /** Starts further standalone stores, which join the running ones. */
  async add(count: number): Promise<void> {
    const { endpoints } = this;
    const port = await freePorts(count);
    const directory = temporaryDirectory();
    const added = idsFrom(this.#stores.size + 1, count);
    added.forEach((id, at) => {
      this.#addStore(id, `${HOST}:${port + at}`, join(directory, id), endpoints, []);
    });
    await this.revive(...added);
  }

  /** Starts `flotilla dev` and `more` standalone stores, with consecutive ids. */
  static async around(options: ClusterOptions & { readonly more: number }): Promise<Fleet> {
    const count = options.stores ?? 3;
    const port = await freePorts(count + options.more);
    const cluster = await Cluster.start({ ...options, port });
    const fleet = new Fleet(cluster);
    for (const { id, address } of cluster.stores) {
      const data = join(cluster.directory, id);
      fleet.#stores.set(id, { address, data, running: undefined, command: undefined, isDown: false });
    }
    const directory = temporaryDirectory();
    const added = idsFrom(count + 1, options.more);
    added.forEach((id, at) => {
      fleet.#addStore(id, `${HOST}:${port + count + at}`, join(directory, id), cluster.endpoints, []);
    });
    await fleet.revive(...added);
    return fleet;
  }

  get ids(): string[] {
    return [...this.#stores.keys()];
  }

  /** Addresses of the running stores. */
  get endpoints(): string[] {
    return [...this.#stores.values()].filter(({ isDown }) => !isDown).map(({ address }) => address);
  }

  get down(): string[] {
    return [...this.#stores].flatMap(([id, { isDown }]) => (isDown ? [id] : []));
  }

  /** All process runs of standalone stores, oldest first. */
  get lives(): readonly ProcessRun[] {
    return this.#runs;
  }

  address(id: string): string {
    return this.#entry(id).address;
  }

  /** Data directory of a store. */
  data(id: string): string {
    return this.#entry(id).data;
  }

  /** Waits for a matching line in the output of a standalone store's current process. */
  line(id: string, pattern: RegExp): Promise<string> {
    return this.#running(id).line(pattern);
  }

  /** Suspends or resumes a standalone store. */
  signal(id: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#running(id).signal(signal);
  }

  /** Sends SIGKILL to the stores and waits for them to exit. */
  async kill(...ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.#end(id, 'SIGKILL')));
  }

  /** Sends SIGTERM to the stores and waits for them to exit. */
  async stop(...ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.#end(id, 'SIGTERM')));
  }

  /** Starts stores that are down; resolves when they are ready. */
  async revive(...ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.#start(id)));
  }

  /** Runs a command against the running stores in the test process. */
  run(args: readonly string[]): Promise<Result> {
    return call([...args, '--endpoints', this.endpoints.join(',')]);
  }

  /** Stops all running stores and keeps their data. */
  async end(): Promise<void> {
    await this.stop(
      ...this.ids.filter((id) => this.#entry(id).running !== undefined && !this.#entry(id).isDown),
    );
    await this.#cluster?.stop();
    for (const entry of this.#stores.values()) entry.isDown = true;
  }

  #addStore(
    id: string,
    address: string,
    data: string,
    others: readonly string[],
    more: readonly string[],
  ): void {
    const args = ['store', '--id', id, '--listen', address, '--data', data, '--join', others.join(',')];
    const command = commandLine([...args, ...more]);
    this.#stores.set(id, { address, data, running: undefined, command, isDown: true });
  }

  #entry(id: string): StoreEntry {
    const entry = this.#stores.get(id);
    if (entry === undefined) throw new Error(`no store ${id}`);
    return entry;
  }

  #running(id: string): Running {
    const { running } = this.#entry(id);
    if (running === undefined) throw new Error(`store ${id} was started by dev, which keeps it and its log`);
    return running;
  }

  async #end(id: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const entry = this.#entry(id);
    if (entry.isDown) throw new Error(`store ${id} is down already`);
    entry.isDown = true;
    if (entry.running !== undefined) {
      await entry.running.stop(signal);
      return;
    }
    const { dev } = this.#cluster as Cluster;
    const { pid } = (this.#cluster as Cluster).store(id);
    process.kill(pid, signal);
    const { command } = await dev.event('store-ended', { id });
    entry.command = command as string;
    await waitForExit(pid);
  }

  async #start(id: string): Promise<void> {
    const entry = this.#entry(id);
    if (!entry.isDown || entry.command === undefined) throw new Error(`store ${id} is up already`);
    entry.running = runShell(entry.command);
    this.#runs.push({ id, running: entry.running });
    entry.isDown = false;
    await entry.running.line(new RegExp(`^store ${id} is ready`));
  }
}

function idsFrom(first: number, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `s${first + at}`);
}
