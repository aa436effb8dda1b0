// The cluster of real store processes that tests, the soak test and benchmarks use. Its stores are children of
// `flotilla dev`, or standalone processes of `flotilla store`, or both.
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { type CallOptions, call } from './in-process.ts';
import type { Proxies } from './proxies.ts';
import { freePorts, temporaryDirectory } from './resources.ts';
import {
  type Binary,
  type Environment,
  flotilla,
  type Result,
  type Running,
  type StartOptions,
  testedBinary,
} from './running.ts';
import { Store } from './server.ts';

const HOST = '127.0.0.1';
const STORES = 3;
const BOOTSTRAP_STORES = 3;

/** The commands that refuse `--endpoints`. */
const OFFLINE =
  /^(backup (list|history|verify|prune)|evidence verify|cert|check|inspect|recover|kubernetes|completion|sim|store|dev)\b|--(from-disk|from-backup|compare)\b|^advise .*--data\b/;

export function withEndpoints(args: readonly string[], endpoints: string): string[] {
  return OFFLINE.test(args.join(' ')) ? [...args] : [...args, '--endpoints', endpoints];
}

export interface ClusterOptions {
  /** What the stores run: the working tree by default, or a release or an installed package. */
  readonly binary?: Binary;
  /** Holds a data directory for each store, possibly from an earlier cluster. */
  readonly directory?: string;
  /** The port of the first store. */
  readonly port?: number;
  readonly stores?: number;
  /** More arguments for `dev`, or for each standalone store. */
  readonly args?: readonly string[];
}

export interface DevOptions extends ClusterOptions {
  readonly env?: Environment | undefined;
  /** Standalone stores that join those of `dev`. */
  readonly standalone?: number;
}

export interface BootstrapOptions extends ClusterOptions {
  readonly shards?: number;
  /** Carry the traffic between stores. */
  readonly proxies?: Proxies;
  /** By store ID. */
  readonly regions?: Readonly<Record<string, string>>;
  readonly envOf?: (id: string) => Environment;
  /** Called when a store exits without being asked to. */
  readonly onFailure?: (error: Error) => void;
}

export class Cluster {
  readonly directory: string;
  readonly port: number;
  readonly #binary: Binary;
  readonly #stores: Store[] = [];
  #dev: Running | undefined;

  private constructor({ directory, binary }: ClusterOptions, port: number) {
    this.directory = directory ?? join(temporaryDirectory(), 'dev');
    this.port = port;
    this.#binary = binary ?? testedBinary;
  }

  /** Starts `flotilla dev`, which also creates the data groups. */
  static async start(options: DevOptions = {}): Promise<Cluster> {
    const { stores = STORES, standalone = 0, args, env } = options;
    const cluster = new Cluster(options, options.port ?? (await freePorts(stores)));
    const binary = cluster.#binary;
    const dev = binary.spawn(devArgs(cluster.directory, cluster.port, stores, args), env);
    cluster.#dev = dev;
    const ready = await dev.event('ready');
    for (const { id, address, pid } of ready.stores as Pick<Store, 'id' | 'address' | 'pid'>[]) {
      const store = new Store({ id, address, data: join(cluster.directory, id), binary, args: [] });
      store.attach(dev, pid);
      cluster.#stores.push(store);
    }
    if (standalone > 0) await cluster.add(standalone);
    return cluster;
  }

  /** Starts standalone stores without data groups. The first three bootstrap the cluster, and the others join. */
  static async bootstrap(options: BootstrapOptions): Promise<Cluster> {
    const cluster = await Cluster.allocate(options);
    await cluster.revive(...cluster.ids);
    return cluster;
  }

  /** Defines the stores as `bootstrap` does, but starts none. */
  static async allocate(options: BootstrapOptions): Promise<Cluster> {
    const { stores = STORES, shards, proxies, regions = {}, envOf, onFailure } = options;
    const { directory = temporaryDirectory(), port = await freePorts(stores) } = options;
    const cluster = new Cluster({ ...options, directory }, port);
    const ids = idsFrom(1, stores);
    const founders = ids.slice(0, BOOTSTRAP_STORES);
    const advertised = await Promise.all(
      ids.map((id, at) => proxies?.open(id, port + at) ?? `${HOST}:${port + at}`),
    );
    for (const [at, id] of ids.entries()) {
      const seeds = advertised.slice(0, BOOTSTRAP_STORES).filter((_, other) => other !== at);
      const flags = flagsOf({
        join: seeds.join() || undefined,
        advertise: proxies && advertised[at],
        region: regions[id],
        ...(founders.includes(id) && { bootstrap: founders.join(), shards }),
      });
      cluster.#stores.push(
        new Store({
          id,
          address: `${HOST}:${port + at}`,
          data: join(directory, id),
          binary: cluster.#binary,
          args: [...flags, ...(options.args ?? [])],
          env: envOf?.(id),
          onFailure,
        }),
      );
    }
    return cluster;
  }

  get dev(): Running {
    return must(this.#dev, 'a cluster of flotilla dev');
  }

  get stores(): readonly Store[] {
    return this.#stores;
  }

  get ids(): string[] {
    return this.#stores.map(({ id }) => id);
  }

  /** The IDs of the stores that were killed or terminated, and not revived. */
  get down(): string[] {
    return this.#stores.filter(({ isDown }) => isDown).map(({ id }) => id);
  }

  /** The addresses of the stores that are not `down`. */
  get endpoints(): string[] {
    return this.#stores.filter(({ isDown }) => !isDown).map(({ address }) => address);
  }

  /** Every standalone store process so far. */
  get processes(): { readonly id: string; readonly binary: Binary; readonly running: Running }[] {
    return this.#stores.flatMap(({ id, processes }) => processes.map((each) => ({ id, ...each })));
  }

  store(id: string): Store {
    return must(
      this.#stores.find((store) => store.id === id),
      `store ${id}`,
    );
  }

  /** Starts further standalone stores, which join the running ones. */
  async add(count: number): Promise<void> {
    const shared = { binary: this.#binary, args: ['--join', this.endpoints.join()] };
    const port = await freePorts(count);
    const directory = temporaryDirectory();
    const ids = idsFrom(this.#stores.length + 1, count);
    for (const [at, id] of ids.entries())
      this.#stores.push(
        new Store({ ...shared, id, address: `${HOST}:${port + at}`, data: join(directory, id) }),
      );
    await this.revive(...ids);
  }

  /** Sends SIGKILL to the stores and waits for them to exit. */
  async kill(...ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.store(id).stop('SIGKILL')));
  }

  /** Sends SIGTERM to the stores and waits for them to exit. */
  async terminate(...ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.store(id).stop()));
  }

  /** Starts stores that are down, and resolves when they are ready. */
  async revive(...ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.store(id).start()));
  }

  /** Runs a command of the working tree against this cluster in a child process. */
  spawn(args: readonly string[], options: StartOptions = {}): Promise<Result> {
    return flotilla(withEndpoints(args, this.endpoints.join()), options);
  }

  /** Runs a command against this cluster in the test process. */
  run(args: readonly string[], options: CallOptions = {}): Promise<Result> {
    return call(withEndpoints(args, this.endpoints.join()), options);
  }

  /** Like `run` with --json. Returns one value per output line. */
  async json(args: readonly string[]): Promise<Record<string, unknown>[]> {
    const { code, out, err } = await this.run([...args, '--json']);
    if (code !== 0) throw new Error(`flotilla ${args.join(' ')} ended with ${code}: ${err}`);
    return out === '' ? [] : out.split('\n').map((line) => JSON.parse(line));
  }

  /** Stops all processes and keeps their data. Rejects unless they exit with 0. */
  async stop(): Promise<void> {
    await Promise.all(
      this.#stores.filter(({ running }) => running !== undefined).map((store) => store.stop()),
    );
    if (this.#dev === undefined) return;
    const { code } = await this.#dev.stop();
    if (code !== 0) throw new Error(`dev ended with ${code}: ${this.#dev.err.join('\n')}`);
  }
}

export function devArgs(
  directory: string,
  port: number,
  stores: number,
  more: readonly string[] = [],
): string[] {
  return ['dev', '--json', '--dir', directory, '--port', String(port), '--stores', String(stores), ...more];
}

function flagsOf(values: Readonly<Record<string, string | number | undefined>>): string[] {
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, `${value}`],
  );
}

function idsFrom(first: number, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `s${first + at}`);
}
