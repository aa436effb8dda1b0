import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { memoryMiB, processorMs } from '../../tools/bench/vitals.ts';
import { type Deployment, SERVERS, type ServerName } from './deployment.ts';
import { growsSteadily, periodMinima } from './growth.ts';

const MIB = 1024 * 1024;

/** Steady growth beyond these fails a run. */
const ALLOWANCES = { 'memory MiB': 64, descriptors: 6, 'disk MiB': 64 } as const;
/** Caches and log segments are still filling during a shorter run, so it finds only faster leaks. */
const SHORT_RUN = { ms: 30 * 60_000, allowanceFactor: 3 };
type Resource = keyof typeof ALLOWANCES;

export interface Trend {
  readonly server: ServerName;
  readonly resource: Resource;
  readonly minima: readonly number[];
  readonly isGrowing: boolean;
}

/** Samples the memory, descriptors and disk space of every server. Needs Linux. */
export class ResourceSamples {
  readonly #deployment: Deployment;
  readonly #samples: { readonly server: ServerName; readonly values: Record<Resource, number> }[] = [];
  readonly #processorMsByPid = new Map<number, number>();

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** CPU time of all servers, as of the last sample of each process. */
  get processorMs(): number {
    return [...this.#processorMsByPid.values()].reduce((sum, ms) => sum + ms, 0);
  }

  take(): void {
    for (const server of SERVERS) {
      const pid = this.#deployment.pidOf(server);
      if (pid === undefined) continue;
      this.#processorMsByPid.set(pid, processorMs(pid));
      const values = {
        'memory MiB': memoryMiB({ pid }),
        descriptors: readdirSync(`/proc/${pid}/fd`).length,
        'disk MiB':
          server === 'gateway' ? 0 : Math.round(allocatedBytes(this.#deployment.pathOf(server)) / MIB),
      };
      this.#samples.push({ server, values });
    }
  }

  trends(elapsedMs: number): Trend[] {
    const factor = elapsedMs < SHORT_RUN.ms ? SHORT_RUN.allowanceFactor : 1;
    return SERVERS.flatMap((server) => {
      const samples = this.#samples.filter((sample) => sample.server === server);
      return (Object.keys(ALLOWANCES) as Resource[]).map((resource) => {
        const minima = periodMinima(samples.map(({ values }) => values[resource]));
        return { server, resource, minima, isGrowing: growsSteadily(minima, factor * ALLOWANCES[resource]) };
      });
    });
  }
}

function allocatedBytes(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).reduce(
    (sum, name) => sum + 512 * (statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0),
    0,
  );
}
