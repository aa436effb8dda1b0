import { join } from 'node:path';
import { buildGo, outputOf, requirePrograms } from '../lib/external.ts';
import type { Load, Measurement, Timing } from '../lib/load.ts';
import { progress } from '../lib/program.ts';
import { LoadGenerator } from '../slices/generator.ts';
import type { EtcdCluster } from './cluster.ts';

export interface EtcdLoad extends Omit<Load, 'workload'> {
  readonly workload: Load['workload'] | 'lock' | 'ycsb';
  /** Default: all callers share one. */
  readonly connections?: number;
  /** Watches of one prefix, each with its own connection. */
  readonly watchers?: number;
  /** Leases that `hold` keeps alive, each with its own connection. */
  readonly leases?: number;
}

/** Runs main.go, which loads etcd through its Go client. */
export class EtcdDriver {
  readonly serverVersion: string;
  readonly #program: string;

  private constructor(program: string, serverVersion: string) {
    this.serverVersion = serverVersion;
    this.#program = program;
  }

  /** Compiles the driver into a temporary directory. Ends the program if etcd or Go is missing. */
  static async build(): Promise<EtcdDriver> {
    requirePrograms(['etcd', 'go'], 'etcd-server, golang-go and golang-etcd-server-dev');
    const version = /\d\S*/.exec(await outputOf('etcd', ['--version']))?.[0] ?? 'of unknown version';
    progress(`building the driver for etcd ${version}`);
    const sources = ['main.go', 'hold.go', 'replay.go', 'serve.go', 'watch.go'].map((name) =>
      join(import.meta.dirname, name),
    );
    return new EtcdDriver(await buildGo(sources), version);
  }

  /** Writes every key of the load once. Restart the cluster afterwards: see `withLoadedEtcd`. */
  async fill(cluster: EtcdCluster, load: EtcdLoad): Promise<void> {
    await this.#run(cluster, load, { action: 'fill' });
  }

  /** Waits until every member serves reads, and then runs this many operations. */
  async warmUp(cluster: EtcdCluster, load: EtcdLoad, operations: number): Promise<void> {
    await this.#run(cluster, load, { action: 'warm', operations });
  }

  async measure(cluster: EtcdCluster, load: EtcdLoad, timing: Timing): Promise<Measurement> {
    const flags = { action: 'measure', warmup: `${timing.warmupSeconds}s`, duration: `${timing.seconds}s` };
    return JSON.parse(await this.#run(cluster, load, flags));
  }

  /** Compacts the history, and defragments every member. */
  async compact(cluster: EtcdCluster, load: EtcdLoad): Promise<void> {
    await this.#run(cluster, load, { action: 'compact' });
  }

  /** Starts a load generator that replays YCSB traces. */
  serve(cluster: EtcdCluster, load: EtcdLoad): Promise<LoadGenerator> {
    return LoadGenerator.start(this.#program, argumentsOf(cluster, load, { action: 'serve' }));
  }

  /** Opens idle watches and leases, which last until the result is disposed of. */
  hold(cluster: EtcdCluster, load: EtcdLoad): Promise<AsyncDisposable> {
    return LoadGenerator.start(this.#program, argumentsOf(cluster, load, { action: 'hold' }));
  }

  #run(cluster: EtcdCluster, load: EtcdLoad, more: Flags): Promise<string> {
    return outputOf(this.#program, argumentsOf(cluster, load, more));
  }
}

type Flags = Readonly<Record<string, string | number>>;

function argumentsOf({ endpoints, pids }: EtcdCluster, load: EtcdLoad, more: Flags): string[] {
  const { valueBytes, scanDigits = 2, ...named } = load;
  const flags = {
    endpoints: endpoints.join(),
    pids: pids.join(),
    ...named,
    'value-size': valueBytes,
    'scan-digits': scanDigits,
    ...more,
  };
  return Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
}
