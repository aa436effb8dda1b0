import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type * as Client from '@flotilla/client';
import { writeTarballs } from '../../tools/pack/packages.ts';
import { Application, outputOf } from '../support/process/application.ts';
import { freePorts, temporaryDirectory } from '../support/process/resources.ts';
import { type Environment, type Running, root } from '../support/process/running.ts';

const FLOTILLA = 'node_modules/.bin/flotilla';
const HOST = '127.0.0.1';
/** Apart from the ports of the integration tests, which may run at the same time. */
const PORTS = { first: 30_000, count: 2_000 };

/** While this file exists, the merges of store s1 cannot read. */
export const READ_ERRORS_FLAG = 'read-errors';
/** While this file exists, store s1 reads its tables slowly. */
export const SLOW_READS_FLAG = 'slow-reads';
export const DELAYED_READS_FILE = 'delayed-reads';
const DISK_FAULTS = {
  NODE_OPTIONS: ['../support/process/failing-merges.ts', '../support/process/slow-reads.ts']
    .map((file) => `--import=${import.meta.resolve(file)}`)
    .join(' '),
  SLOW_READS: SLOW_READS_FLAG,
  DELAYED_READS: DELAYED_READS_FILE,
  FAILING_MERGES: READ_ERRORS_FLAG,
  FAILED_READS: 'failed-reads',
};

export const STORES = ['s1', 's2', 's3', 's4'] as const;
export type ServerName = (typeof STORES)[number] | 'gateway';
export const SERVERS: readonly ServerName[] = [...STORES, 'gateway'];
export const EXAMPLES = ['bank', 'config-service', 'singleton-worker'] as const;

export interface DeploymentSettings {
  /** Commands start on the pinned Node.js, which saves a process each. */
  readonly skipsOlderNode?: boolean;
  /** This and the environment apply to the servers. */
  readonly nodeArguments?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

/** Four stores and a gateway, run from packages that are installed outside the checkout. */
export class Deployment {
  /** The installed client library. */
  readonly clientModule: typeof Client;
  readonly #application: Application;
  readonly #firstPort: number;
  readonly #settings: DeploymentSettings;
  readonly #running = new Map<ServerName, Running>();
  readonly #started: { readonly name: ServerName; readonly running: Running }[] = [];
  readonly #onFailure: (error: Error) => void;

  private constructor(
    application: Application,
    library: typeof Client,
    firstPort: number,
    settings: DeploymentSettings,
    onFailure: (error: Error) => void,
  ) {
    this.#application = application;
    this.clientModule = library;
    this.#firstPort = firstPort;
    this.#settings = settings;
    this.#onFailure = onFailure;
  }

  /** `onFailure` is called when a server exits without being asked to. */
  static async install(settings: DeploymentSettings, onFailure: (error: Error) => void): Promise<Deployment> {
    const tarballs = await writeTarballs(temporaryDirectory());
    const port = await freePorts(SERVERS.length + 1, PORTS);
    const application = new Application({
      XDG_CACHE_HOME: temporaryDirectory(),
      FLOTILLA_ENDPOINTS: STORES.map((_, at) => `${HOST}:${port + at}`).join(','),
    });
    await application.install(tarballs.flotilla);
    await application.install(tarballs.client);
    // The first command downloads the pinned Node.js.
    await application.run(FLOTILLA, '--version');
    for (const name of EXAMPLES)
      cpSync(join(root, 'examples', `${name}.ts`), join(application.directory, `${name}.mts`));
    application.write('library.mjs', "export * from 'flotilla/client';");
    const library = await import(pathToFileURL(join(application.directory, 'library.mjs')).href);
    return new Deployment(application, library, port, settings, onFailure);
  }

  portOf(name: ServerName): number {
    return this.#firstPort + SERVERS.indexOf(name);
  }

  addressOf(name: ServerName): string {
    return `${HOST}:${this.portOf(name)}`;
  }

  /** Undefined while the server is stopped. */
  processOf(name: ServerName): Running | undefined {
    return this.#running.get(name);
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
    if (this.#settings.skipsOlderNode === true)
      return outputOf(this.#application.start(process.execPath, [FLOTILLA, ...args], environment));
    return outputOf(this.#application.start(FLOTILLA, args, environment));
  }

  /** Runs the work on a new cluster of one store, and then removes its directory. Its log is not checked. */
  async withSeparateCluster(work: (db: Client.Db, directory: string) => Promise<void>): Promise<void> {
    const directory = temporaryDirectory();
    const address = `${HOST}:${this.#firstPort + SERVERS.length}`;
    const identity = ['--id', 'single', '--bootstrap', 'single', '--shards', '1'];
    const args = [FLOTILLA, 'store', ...identity, '--listen', address, '--data', join(directory, 'data')];
    const running = this.#application.start(process.execPath, args);
    try {
      await running.line(/ is ready/);
      await using db = await this.clientModule.connect({ endpoints: [address] });
      await db.admin.join({ 1: ['single'] });
      await work(db, directory);
    } finally {
      await running.stop('SIGTERM');
      rmSync(directory, { recursive: true });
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

  /** Resolves when the server is ready. */
  async start(name: ServerName): Promise<void> {
    const { nodeArguments = [], environment } = this.#settings;
    const args = [...nodeArguments, FLOTILLA, ...this.#argumentsOf(name)];
    // On an older Node.js the command would start a second process, and the samples would describe only the first.
    const running = this.#application.start(process.execPath, args, {
      ...environment,
      ...(name === 's1' && DISK_FAULTS),
    });
    this.#running.set(name, running);
    this.#started.push({ name, running });
    void running.exit.then(({ code, signal }) => {
      if (this.#running.get(name) !== running) return;
      const log = running.err.slice(-10).join('\n');
      this.#onFailure(new Error(`${name} exited with ${code ?? signal}. Its log ends with:\n${log}`));
    });
    await running.line(/ is ready/);
  }

  async stop(name: ServerName, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const running = this.#running.get(name);
    this.#running.delete(name);
    const exit = await running?.stop(signal);
    if (signal === 'SIGTERM' && exit?.code !== 0)
      throw new Error(`${name} exited with ${exit?.code ?? exit?.signal} after SIGTERM`);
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
    return this.#started.map(({ name, running }) => ({ name, lines: running.err }));
  }

  #argumentsOf(name: ServerName): string[] {
    const listen = ['--listen', this.addressOf(name)];
    if (name === 'gateway') return ['gateway', ...listen];
    const founders = STORES.slice(0, 3);
    const seeds = founders.map((id) => this.addressOf(id)).join(',');
    return [
      'store',
      '--id',
      name,
      ...listen,
      '--data',
      name,
      '--join',
      seeds,
      '--bootstrap',
      founders.join(','),
    ];
  }
}
