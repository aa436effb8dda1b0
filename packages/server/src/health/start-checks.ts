import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { quote, UsageError, usingFile } from '@flotilla/base';
import { AccessCheck, DataDirectoryError, requireIdentity } from '@flotilla/storage';
import type { StoreNode } from '@flotilla/store';
import { tlsFiles, tokenFiles } from '../access/secrets.ts';
import { type SecretFiles, WatchedFiles } from '../access/watched-files.ts';
import type { StoreConfig } from '../config/settings.ts';
import { readTextFile } from '../config/text-file.ts';
import { checkBootstrap } from '../datadir/check-bootstrap.ts';
import { checkLayout } from '../datadir/check-layout.ts';
import { checkLineageFile } from '../datadir/lineage-file.ts';
import { checkNotFenced, checkNotRecovering } from '../recovery/markers.ts';
import type { StartChecks } from './start-monitor.ts';

/** The checks of every file that a start reads. They follow the settings file, which may name other files by now. */
export function startChecks(
  running: StoreConfig,
  readSettings: (() => Promise<StoreConfig>) | undefined,
  node: () => Pick<StoreNode, 'config' | 'clusterId'>,
): StartChecks {
  const access = new AccessCheck(running.data);
  let next = running;
  return {
    async settings() {
      next = (await readSettings?.()) ?? running;
      await checkSameStore(running, next);
      const { config, clusterId } = node();
      checkLayout(next, () => config);
      if (resolve(next.data) === resolve(running.data))
        checkBootstrap(next, running.data, clusterId, () => config);
    },
    'certificate, key or CA': filesCheck(() => tlsFiles(next)),
    'token file': filesCheck(() => tokenFiles(next)),
    'recovery token file': filesCheck(() => tokenFiles({ tokenFile: next.recoveryTokenFile })),
    async 'data directory'() {
      await access.run();
      if (node().config.stores.length > 1) checkLineageFile(running.data);
      checkNotFenced(running.data);
      checkNotRecovering(running.data);
    },
  };
}

/** Parses the files only if they have changed, because a TLS context holds native memory until a full collection. */
function filesCheck<T>(filesOf: () => SecretFiles<T> | undefined): () => void {
  let valid = '';
  return () => {
    const files = filesOf();
    // A pipe can be read only once.
    if (files === undefined || !files.paths.every((path) => statSync(path).isFile())) return;
    const contents = JSON.stringify(files.paths.map(readTextFile));
    if (contents !== valid) new WatchedFiles(files);
    valid = contents;
  };
}

async function checkSameStore(running: StoreConfig, { id, data }: StoreConfig): Promise<void> {
  const isSameDirectory = resolve(data) === resolve(running.data);
  if (isSameDirectory && id === running.id) return;
  // An empty directory is how a store is rebuilt.
  const owner = isSameDirectory ? running.id : await ownerOf(data);
  if (owner !== undefined && owner !== id)
    throw new UsageError(
      `the settings name store ${quote(id)}, but ${data} belongs to store ${quote(owner)}`,
    );
  checkWritable(data);
}

/** A start creates a missing directory, so the nearest existing one must be writable. */
function checkWritable(data: string): void {
  let existing = resolve(data);
  while (!existsSync(existing)) existing = dirname(existing);
  usingFile(data, () => accessSync(existing, constants.W_OK | constants.X_OK));
}

async function ownerOf(data: string): Promise<string | undefined> {
  try {
    return (await requireIdentity(data)).storeId;
  } catch (error) {
    if (error instanceof DataDirectoryError && error.problem === 'no-store') return undefined;
    throw error;
  }
}
