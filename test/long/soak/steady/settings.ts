import type { DeploymentSettings } from '../deployment.ts';

export const STEADY_RECORDS = 2_000;
/** Signed evidence stays off, because its window of statements needs about 20 minutes to fill. */
export const STEADY_POLICY: readonly string[] = ['--watch-retention', '60s', '--watch-history', '16MiB'];

export function steadySettings(hasPlantedLeak: boolean): DeploymentSettings {
  const preloads = ['./memory-probe.ts', ...(hasPlantedLeak ? ['./planted-leak.ts'] : [])];
  return {
    nodeArguments: ['--expose-gc', ...preloads.map((file) => `--import=${import.meta.resolve(file)}`)],
    environment: {
      FLOTILLA_MEMORY: '512MiB',
      // Sessions and feeds last 30 minutes, which no setting shortens. Each takes space in every shard that it uses.
      FLOTILLA_SHARDS: '8',
      FLOTILLA_TIER_RETENTION: '10s',
      FLOTILLA_TIER_UPLOAD_TIMEOUT: '20s',
    },
  };
}
