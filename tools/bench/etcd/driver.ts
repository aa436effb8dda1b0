import { join } from 'node:path';
import { buildGo, outputOf, requirePrograms } from '../lib/external.ts';
import type { Load, Measurement, Timing } from '../lib/load.ts';
import { progress } from '../lib/program.ts';
import type { EtcdCluster } from './cluster.ts';

export interface EtcdLoad extends Omit<Load, 'workload'> {
  readonly workload: Load['workload'] | 'lock' | 'ycsb';
  /** Default: all callers share one. */
  readonly connections?: number;
  /** The file with the requests of `ycsb`. */
  readonly trace?: string;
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
    const sources = ['main.go', 'replay.go'].map((name) => join(import.meta.dirname, name));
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

  async measure(
    cluster: EtcdCluster,
    load: EtcdLoad,
    timing: Timing,
    warmupOperations = 0,
  ): Promise<Measurement> {
    const flags = {
      action: 'measure',
      operations: warmupOperations,
      warmup: `${timing.warmupSeconds}s`,
      duration: `${timing.seconds}s`,
    };
    return JSON.parse(await this.#run(cluster, load, flags));
  }

  #run({ endpoints }: EtcdCluster, load: EtcdLoad, more: Record<string, string | number>): Promise<string> {
    const { valueBytes, scanDigits = 2, ...named } = load;
    const flags = {
      endpoints: endpoints.join(),
      ...named,
      'value-size': valueBytes,
      'scan-digits': scanDigits,
      ...more,
    };
    const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
    return outputOf(this.#program, args);
  }
}
