import { join } from 'node:path';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { outputOf, requirePrograms } from '../lib/external.ts';
import type { Load, Measurement, Timing } from '../lib/load.ts';
import { progress } from '../lib/program.ts';
import type { EtcdCluster } from './cluster.ts';

/** Where Debian installs Go libraries. */
const DEBIAN_GOPATH = '/usr/share/gocode';

export type EtcdLoad = Omit<Load, 'workload'> & { readonly workload: Load['workload'] | 'lock' };

/** Runs main.go, which loads etcd through its Go client. */
export class EtcdDriver {
  readonly #program: string;

  private constructor(program: string) {
    this.#program = program;
  }

  /** Compiles the driver into a temporary directory. Ends the program if etcd or Go is missing. */
  static async build(): Promise<EtcdDriver> {
    requirePrograms(['etcd', 'go'], 'etcd-server, golang-go and golang-etcd-server-dev');
    progress('building the etcd driver');
    const program = join(temporaryDirectory(), 'etcd-driver');
    const env = { GO111MODULE: 'off', CGO_ENABLED: '0', GOPATH: DEBIAN_GOPATH };
    await outputOf('go', ['build', '-o', program, join(import.meta.dirname, 'main.go')], env);
    return new EtcdDriver(program);
  }

  /** Writes every key of the load once, as its gets and scans require. */
  async fill(cluster: EtcdCluster, load: Load): Promise<void> {
    await this.#run(cluster, load, { workload: 'fill' });
  }

  /** Waits until every member serves reads. A restarted member first rebuilds its index. */
  async untilReady(cluster: EtcdCluster, load: Load): Promise<void> {
    await this.#run(cluster, load, { workload: 'wait' });
  }

  async measure(cluster: EtcdCluster, load: EtcdLoad, timing: Timing): Promise<Measurement> {
    const flags = {
      workload: load.workload,
      callers: load.callers,
      warmup: `${timing.warmupSeconds}s`,
      duration: `${timing.seconds}s`,
    };
    return JSON.parse(await this.#run(cluster, load, flags));
  }

  #run({ endpoints }: EtcdCluster, load: EtcdLoad, more: Record<string, string | number>): Promise<string> {
    const flags = { endpoints: endpoints.join(), keys: load.keys, 'value-size': load.valueBytes, ...more };
    const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
    return outputOf(this.#program, args);
  }
}
