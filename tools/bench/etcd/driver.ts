import { join } from 'node:path';
import { temporaryDirectory } from '../../../test/process/harness/resources.ts';
import { Running } from '../../../test/process/harness/running.ts';
import type { Load, Measurement, Timing } from '../coordination/load.ts';
import type { EtcdCluster } from './cluster.ts';

/** Where Debian installs Go libraries. */
const DEBIAN_GOPATH = '/usr/share/gocode';

async function outputOf(file: string, args: readonly string[], env = {}): Promise<string> {
  const running = new Running(args, { file, env });
  const { code } = await running.exit;
  if (code !== 0) throw new Error(`${file} exited with ${code}:\n${running.err.join('\n')}`);
  return running.out.join('\n');
}

/** Runs main.go, which loads etcd through its Go client. */
export class EtcdDriver {
  readonly #program: string;

  private constructor(program: string) {
    this.#program = program;
  }

  /** Compiles the driver into a temporary directory. */
  static async build(): Promise<EtcdDriver> {
    const program = join(temporaryDirectory(), 'etcd-driver');
    const env = { GO111MODULE: 'off', CGO_ENABLED: '0', GOPATH: DEBIAN_GOPATH };
    await outputOf('go', ['build', '-o', program, join(import.meta.dirname, 'main.go')], env);
    return new EtcdDriver(program);
  }

  async measure({ endpoints }: EtcdCluster, load: Load, timing: Timing): Promise<Measurement> {
    const flags = {
      endpoints: endpoints.join(),
      workload: load.workload,
      callers: load.callers,
      keys: load.keys,
      'value-size': load.valueBytes,
      warmup: `${timing.warmupSeconds}s`,
      duration: `${timing.seconds}s`,
    };
    const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
    return JSON.parse(await outputOf(this.#program, args));
  }
}
