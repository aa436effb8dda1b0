import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '@flotilla/base';
import { otherFounders, storesOf } from '@flotilla/store';
import type { ClusterConfig } from '@flotilla/wire';
import type { StoreConfig } from '../config/settings.ts';

/** Holds the `--bootstrap` of the last start. It only enables a check, so no failure to read or write it stops the store. */
const FILE_NAME = 'bootstrap';

function textOf(bootstrap: readonly string[]): string {
  return `${bootstrap.toSorted().join()}\n`;
}

function lastText(directory: string): string | undefined {
  try {
    return readFileSync(join(directory, FILE_NAME), 'utf8');
  } catch {
    return undefined;
  }
}

/**
 * Refuses a directory whose cluster has other founders than `--bootstrap` names. Only a list that has changed since the last
 * start is checked, so that neither an upgrade nor the removal of a store keeps a store from restarting.
 */
export function checkBootstrap(
  { bootstrap, data }: StoreConfig,
  directory: string,
  clusterId: string,
  readConfig: () => ClusterConfig,
): void {
  const last = lastText(directory);
  if (!last?.endsWith('\n') || last === textOf(bootstrap) || bootstrap.length === 0) return;
  const cluster = readConfig();
  const conflict = cluster.number === 0 ? undefined : otherFounders(bootstrap, clusterId, storesOf(cluster));
  if (conflict === undefined) return;
  throw new UsageError(
    `${data} belongs to another cluster than --bootstrap describes: ${conflict}. To create a new cluster, move the ` +
      'directory away. To keep this cluster, remove --bootstrap from all stores, and start further ones with --join',
  );
}

export function recordBootstrap({ bootstrap }: StoreConfig, directory: string): void {
  const text = textOf(bootstrap);
  if (lastText(directory) === text) return;
  try {
    writeFileSync(join(directory, FILE_NAME), text, { mode: 0o600, flush: true });
  } catch {
    // A store must start on a full disk.
  }
}
