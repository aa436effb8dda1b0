import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LogSink } from '@flotilla/ports';
import { type StoreConfig, settings } from './config/settings.ts';

/** Before Kubernetes 1.35, a pod can learn its zone only by reading its node from the API server. */

const ZONE_LABEL = 'topology.kubernetes.io/zone';
const ATTEMPTS = 3;
const TIMEOUT_MS = 3_000;
/** A network policy can take a moment to admit a new pod. */
const RETRY_MS = 1_000;

type ZoneSettings = Pick<StoreConfig, 'zone' | 'node' | 'kubernetesApi' | 'kubernetesCredentials'>;

/**
 * Returns the configured zone, or else the zone label of the store's node. Returns an empty zone if the lookup
 * fails, because a store must be able to restart while the Kubernetes control plane is down.
 */
export async function resolveZone(
  config: ZoneSettings,
  log: LogSink,
  retryMs: number = RETRY_MS,
): Promise<string> {
  const { zone, node, kubernetesApi, kubernetesCredentials } = config;
  if (zone !== '' || !node || !kubernetesApi || !kubernetesCredentials) return zone;
  const url = new URL(`/api/v1/nodes/${encodeURIComponent(node)}`, kubernetesApi);
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    try {
      return await readZone(url, kubernetesCredentials);
    } catch (error) {
      log.log('warn', 'zone-lookup-failed', { url: url.href, attempt, error });
      if (attempt < ATTEMPTS) await sleep(retryMs);
    }
  }
  return '';
}

async function readZone(url: URL, credentials: string): Promise<string> {
  const ca = await readFile(join(credentials, 'ca.crt'));
  const token = await readFile(join(credentials, 'token'), 'utf8');
  const headers = { authorization: `Bearer ${token.trim()}` };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    get(url, { ca, headers, signal, agent: false }, resolve).on('error', reject);
  });
  if (response.statusCode !== 200) {
    response.destroy();
    throw new Error(`status ${response.statusCode}: check that the service account may get this node`);
  }
  const { metadata } = (await json(response)) as { metadata?: { labels?: Record<string, unknown> } };
  return settings.zone.schema.parse(metadata?.labels?.[ZONE_LABEL] ?? '');
}
