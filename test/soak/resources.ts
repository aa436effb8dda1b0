import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { memoryMiB, metricsOf, processorMs } from '../../tools/bench/vitals.ts';
import { type Deployment, SERVERS, type ServerName } from './deployment.ts';
import { growsSteadily, periodMinima } from './growth.ts';

const MIB = 1024 * 1024;

/** Steady growth beyond these fails a run. */
const ALLOWANCES = { 'memory MiB': 64, descriptors: 6, 'state MiB': 64 } as const;
/** Caches are still filling during a shorter run, so it finds only faster leaks. */
const SHORT_RUN = { ms: 30 * 60_000, allowanceFactor: 3 };
/**
 * Light use needs an hour or more to fill the log, so it has a bound instead: twice the 16 MiB that each of three groups
 * keeps, ten further segments, and the reserve file.
 */
const LOG_AND_RESERVE_MIB_MAX = 2 * 3 * 16 + 10 * 16 + 128;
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

  /** Rejects if a log exceeds its bound. */
  async take(): Promise<void> {
    for (const server of SERVERS) {
      const isStore = server !== 'gateway';
      // A store that is stopped or starting has no metrics, and is not sampled.
      const youngMiB = isStore
        ? await youngGenerationMiB(this.#deployment.addressOf(server)).catch(() => undefined)
        : 0;
      const pid = this.#deployment.pidOf(server);
      if (pid === undefined || youngMiB === undefined) continue;
      const diskMiB = (...names: string[]): number =>
        isStore ? Math.round(allocatedBytes(join(this.#deployment.pathOf(server), ...names)) / MIB) : 0;
      assert(
        diskMiB() - diskMiB('state') <= LOG_AND_RESERVE_MIB_MAX,
        `the log of ${server} exceeds its bound`,
      );
      this.#processorMsByPid.set(pid, processorMs(pid));
      const values = {
        'memory MiB': memoryMiB({ pid }) - youngMiB,
        descriptors: readdirSync(`/proc/${pid}/fd`).length,
        'state MiB': diskMiB('state'),
      };
      this.#samples.push({ server, values });
    }
  }

  trends(elapsedMs: number): Trend[] {
    assert(
      SERVERS.every((name) => this.#samples.some(({ server }) => server === name)),
      'a server was never sampled',
    );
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

/** V8 enlarges it in steps, up to a fixed size. */
async function youngGenerationMiB(address: string): Promise<number> {
  const bytes = (await metricsOf({ address }))('nodejs_heap_space_size_total_bytes{space="new"}');
  assert(bytes > 0, 'the metrics are not available');
  return Math.round(bytes / MIB);
}

function allocatedBytes(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).reduce(
    (sum, name) => sum + 512 * (statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0),
    0,
  );
}
