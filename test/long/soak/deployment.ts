import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type * as Client from '@flotilla/client';
import { allocatorEnvironment } from '../../../packages/server/src/memory/allocator.ts';
import { Application, FLOTILLA, outputOf } from '../../support/process/application.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { freePorts } from '../../support/process/resources.ts';
import { type Binary, type Environment, root } from '../../support/process/running.ts';
import { Server } from '../../support/process/server.ts';
import { testedTarballs } from '../../support/process/tarballs.ts';

const HOST = '127.0.0.1';
/** Apart from the ports of the integration tests, which may run at the same time. */
const PORTS = { first: 30_000, count: 2_000 };

/** While this file exists, the merges of store s1 cannot read. */
export const READ_ERRORS_FLAG = 'read-errors';
/** While this file exists, store s1 reads its tables slowly. */
export const SLOW_READS_FLAG = 'slow-reads';
export const DELAYED_READS_FILE = 'delayed-reads';
/** While this file exists, store s1 delays its log writes by the milliseconds in it. */
export const SLOW_LOG_FLAG = 'slow-log';
const DISK_FAULTS = {
  NODE_OPTIONS: [
    '../../support/process/failing-merges.ts',
    '../../support/process/slow-reads.ts',
    '../../support/process/slow-log.ts',
  ]
    .map((file) => `--import=${import.meta.resolve(file)}`)
    .join(' '),
  SLOW_LOG: SLOW_LOG_FLAG,
  SLOW_READS: SLOW_READS_FLAG,
  DELAYED_READS: DELAYED_READS_FILE,
  FAILING_MERGES: READ_ERRORS_FLAG,
  FAILED_READS: 'failed-reads',
};

/** While this file exists, some reads of store s3 return zeros. */
export const WRONG_READS_FLAG = 'wrong-reads';
export const CHANGED_READS_FILE = 'changed-reads';
const WRONG_READS = {
  NODE_OPTIONS: `--import=${import.meta.resolve('../../support/process/wrong-reads.ts')}`,
  WRONG_READS: WRONG_READS_FLAG,
  CHANGED_READS: CHANGED_READS_FILE,
};

export const ARCHIVE_KEYS = 'archive.key';
/** The arguments that open the destination of the archiver. */
export const ARCHIVE: readonly string[] = ['archive', '--encryption-key', ARCHIVE_KEYS];

export const STORES = ['s1', 's2', 's3', 's4'] as const;
export type ServerName = (typeof STORES)[number] | 'gateway';
export const SERVERS: readonly ServerName[] = [...STORES, 'gateway'];
const SEPARATE_STORES_MAX = 6;
/** After the ports of the servers and of a separate cluster. */
const HTTP_PORT_OFFSET = SERVERS.length + SEPARATE_STORES_MAX;
const STANDBY_PORT_OFFSET = HTTP_PORT_OFFSET + 1;
export const EXAMPLES = ['bank', 'config-service', 'singleton-worker'] as const;

export interface DeploymentSettings {
  readonly layout?: 'hash' | 'range';
  /** This and the environment apply to the servers. */
  readonly nodeArguments?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

/** Packages that are installed outside the checkout, with the cluster and the gateway that run from them. */
export class Deployment {
  /** The installed client library. */
  readonly clientModule: typeof Client;
  readonly archiver: Server;
  readonly #application: Application;
  readonly #cluster: Cluster;
  readonly #gateway: Server;
  readonly #settings: DeploymentSettings;

  private constructor(
    application: Application,
    library: typeof Client,
    cluster: Cluster,
    gateway: Server,
    archiver: Server,
    settings: DeploymentSettings,
  ) {
    this.#application = application;
    this.clientModule = library;
    this.#cluster = cluster;
    this.#gateway = gateway;
    this.archiver = archiver;
    this.#settings = settings;
  }

  /** `onFailure` is called when a server exits without being asked to. */
  static async install(settings: DeploymentSettings, onFailure: (error: Error) => void): Promise<Deployment> {
    const tarballs = await testedTarballs();
    const port = await freePorts(STANDBY_PORT_OFFSET + 1, PORTS);
    const application = new Application({
      FLOTILLA_ENDPOINTS: STORES.map((_, at) => `${HOST}:${port + at}`).join(','),
    });
    await application.install(tarballs.flotilla);
    await application.install(tarballs.client, 'abstract-level@3.1.1');
    for (const name of EXAMPLES)
      cpSync(join(root, 'examples', `${name}.ts`), join(application.directory, `${name}.mts`));
    application.write('library.mjs', "export * from 'flotilla/client';");
    const library = await import(pathToFileURL(join(application.directory, 'library.mjs')).href);
    const binary = application.binary(settings.nodeArguments);
    const cluster = await Cluster.allocate({
      binary,
      directory: application.directory,
      port,
      stores: STORES.length,
      envOf: (id) => ({
        ...allocatorEnvironment,
        FLOTILLA_RANGE_CACHE: 'verify',
        FLOTILLA_LAYOUT: settings.layout,
        ...settings.environment,
        // Each store has its own node, so that every placement of the activities is safe.
        FLOTILLA_NODE: `node-${id}`,
        ...(id === 's1' && DISK_FAULTS),
        ...(id === 's3' && WRONG_READS),
      }),
      onFailure,
    });
    const args = [
      'gateway',
      '--listen',
      `${HOST}:${port + SERVERS.indexOf('gateway')}`,
      '--http',
      `${HOST}:${port + HTTP_PORT_OFFSET}`,
    ];
    const gateway = new Server({ id: 'gateway', binary, args, env: settings.environment, onFailure });
    application.write(ARCHIVE_KEYS, '0'.repeat(64));
    const archiver = new Server({
      id: 'archiver',
      binary: application.binary(),
      args: ['backup', 'follow', ...ARCHIVE, '--every', '5s', '--heartbeat', '10s', '--json'],
      onFailure,
    });
    return new Deployment(application, library, cluster, gateway, archiver, settings);
  }

  get layout(): 'hash' | 'range' {
    return this.#settings.layout ?? 'hash';
  }

  get httpUrl(): string {
    return `http://${HOST}:${this.#cluster.port + HTTP_PORT_OFFSET}`;
  }

  get standbyPort(): number {
    return this.#cluster.port + STANDBY_PORT_OFFSET;
  }

  portOf(name: ServerName): number {
    return this.#cluster.port + SERVERS.indexOf(name);
  }

  addressOf(name: ServerName): string {
    return `${HOST}:${this.portOf(name)}`;
  }

  /** The port of the first store of a separate cluster. */
  get separatePort(): number {
    return this.#cluster.port + SERVERS.length;
  }

  /** The address for a store of a separate cluster, counted from 0. */
  separateAddress(at: number): string {
    return `${HOST}:${this.separatePort + at}`;
  }

  binary(): Binary {
    return this.#application.binary();
  }

  server(name: ServerName): Server {
    return name === 'gateway' ? this.#gateway : this.#cluster.store(name);
  }

  pathOf(name: string): string {
    return join(this.#application.directory, name);
  }

  connect(): Promise<Client.Db> {
    return this.clientModule.connect({ endpoints: STORES.map((id) => this.addressOf(id)) });
  }

  /** Runs the installed command, and rejects unless it exits with 0. */
  flotilla(...args: readonly string[]): Promise<string> {
    return this.flotillaWith({}, ...args);
  }

  flotillaWith(environment: Environment, ...args: readonly string[]): Promise<string> {
    return outputOf(this.#application.start(FLOTILLA, args, environment));
  }

  /** Runs the work on a new cluster of one store, and then removes its directory. Its log is not checked. */
  async withSeparateCluster(
    work: (db: Client.Db, directory: string, pid: number) => Promise<void>,
  ): Promise<void> {
    const cluster = await Cluster.bootstrap({
      binary: this.#application.binary(),
      port: this.separatePort,
      stores: 1,
      shards: 1,
      args: ['--layout', this.layout],
      envOf: () => allocatorEnvironment,
    });
    try {
      await using db = await this.clientModule.connect({ endpoints: cluster.endpoints });
      await db.admin.join({ 1: cluster.ids });
      await work(db, cluster.directory, cluster.store('s1').pid);
    } finally {
      await cluster.stop();
      rmSync(cluster.directory, { recursive: true });
    }
  }

  /** Pipes lines into the installed shell, and rejects unless it exits with 0. */
  shell(lines: readonly string[], ...args: readonly string[]): Promise<string> {
    this.#application.write('commands.txt', lines.join('\n'));
    return this.#application.run('sh', '-c', 'exec "$@" < commands.txt', 'sh', FLOTILLA, 'shell', ...args);
  }

  runExample(name: (typeof EXAMPLES)[number], ...args: readonly string[]): Promise<string> {
    return outputOf(this.#application.start(process.execPath, [`${name}.mts`, ...args]));
  }

  /** Resolves once `doctor` finds no problem. */
  async untilHealthy(signal: AbortSignal): Promise<void> {
    for (;;) {
      try {
        await this.flotilla('doctor');
        return;
      } catch (error) {
        await sleep(2_000);
        if (signal.aborted) throw error;
      }
    }
  }

  /** The standard error of every server process so far. */
  logs(): { readonly name: ServerName; readonly lines: readonly string[] }[] {
    return SERVERS.flatMap((name) =>
      this.server(name).processes.map(({ running }) => ({ name, lines: running.err })),
    );
  }
}
