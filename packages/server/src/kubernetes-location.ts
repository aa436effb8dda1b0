import { setTimeout as sleep } from 'node:timers/promises';
import type { LogSink } from '@flotilla/ports';
import { type StoreConfig, settings } from './config/settings.ts';
import { callKubernetes } from './kubernetes-api.ts';

/** Before Kubernetes 1.35, a pod can learn its zone and region only by reading its node from the API server. */

const ZONE_LABEL = 'topology.kubernetes.io/zone';
const REGION_LABEL = 'topology.kubernetes.io/region';
const ATTEMPTS = 3;
/** A network policy can take a moment to admit a new pod. */
const RETRY_MS = 1_000;

type Location = Pick<StoreConfig, 'zone' | 'region'>;
type LocationSettings = Location & Pick<StoreConfig, 'node' | 'kubernetesApi' | 'kubernetesCredentials'>;

/**
 * Returns the configured zone and region, or else the labels of the store's node. They stay unknown if the lookup
 * fails, because a store must be able to restart while the Kubernetes control plane is down.
 */
export async function resolveLocation(
  config: LocationSettings,
  log: LogSink,
  retryMs: number = RETRY_MS,
): Promise<Location> {
  const { zone, region, node, kubernetesApi, kubernetesCredentials } = config;
  if ((zone && region) || !node || !kubernetesApi || !kubernetesCredentials) return { zone, region };
  const url = new URL(`/api/v1/nodes/${encodeURIComponent(node)}`, kubernetesApi);
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    try {
      const labels = await readLabels(url, kubernetesCredentials);
      return { zone: zone || labels.zone, region: region ?? labels.region };
    } catch (error) {
      const isFinal = attempt === ATTEMPTS;
      log.log('warn', 'zone-lookup-failed', { url: url.href, attempt, isFinal, error });
      if (!isFinal) await sleep(retryMs);
    }
  }
  return { zone, region };
}

async function readLabels(url: URL, credentials: string): Promise<Location> {
  const { metadata } = await callKubernetes<{ metadata?: { labels?: Record<string, unknown> } }>(
    url,
    credentials,
  );
  const { [ZONE_LABEL]: zone = '', [REGION_LABEL]: region = '' } = metadata?.labels ?? {};
  return { zone: settings.zone.schema.parse(zone), region: settings.region.schema.parse(region) };
}
