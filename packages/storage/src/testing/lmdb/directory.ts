import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { assert, EMPTY_BYTES, must, Xxh64 } from '@flotilla/base';
import { type IdentityFile, readIdentity, writeIdentity } from '../../datadir/identity.ts';
import { readOwnLog, segmentedLogPath } from '../../datadir/log-directory.ts';
import { LMDB_LOG, LMDB_STATE, PAGE_BYTES, TABLES, writeSentinel } from '../../datadir/sentinel.ts';
import { withStoredTables } from '../../datadir/state-directory.ts';
import { syncDirectory } from '../../datadir/sync-directory.ts';
import { logTablesOf } from '../../legacy/log/recovery.ts';
import { putCommit } from '../../lmdb/commit-record.ts';
import { LmdbEnvironment } from '../../lmdb/environment.ts';
import { storedLogs } from '../../wal/stored-logs.ts';
import { encodeState, putLog } from './values.ts';

const hasher = new Xxh64();

/**
 * Rewrites an intact, closed directory of storage format 1 or 2 as version 0.1.0 or 0.2.0 would have stored it.
 * It leaves a whole directory at every step, because the crash images also cut the power here.
 */
export async function rewriteAsLmdb(path: string): Promise<void> {
  const file = must(await readIdentity(path), 'an identity');
  assert(file.hasLmdbState !== true, 'the directory has sorted tables');
  const former = { ...file, hasLmdbState: true, hasLmdbLog: file.identity.formatVersion === 1 };
  if (file.state === 'established') {
    await writeState(path, file, former);
    if (former.hasLmdbLog) await writeLog(path, former);
  }
  await syncDirectory(path);
  await writeIdentity(path, former);
  await rm(join(path, TABLES), { recursive: true });
  if (former.hasLmdbLog) await rm(segmentedLogPath(path), { recursive: true });
}

function writeState(path: string, file: IdentityFile, former: IdentityFile): Promise<void> {
  return withStoredTables(path, file, (stored) => {
    const environment = new LmdbEnvironment(join(path, LMDB_STATE), PAGE_BYTES);
    const [meta, records] = [environment.table('meta'), environment.table('records')];
    environment.table('tails');
    return fill(environment, former, () => {
      stored.walk(EMPTY_BYTES, undefined, false, (key, read) => {
        records.put(key.slice(), encodeState(hasher, key, read()));
        return true;
      });
      putCommit(meta, 1);
    });
  });
}

function writeLog(path: string, former: IdentityFile): Promise<void> {
  const recovered = readOwnLog(path, former.identity, hasher);
  const environment = new LmdbEnvironment(join(path, LMDB_LOG));
  const tables = logTablesOf(environment);
  return fill(environment, former, () => {
    for (const log of storedLogs(segmentedLogPath(path), recovered, hasher)) putLog(hasher, tables, log);
    putCommit(environment.main, recovered.last?.commits ?? 0);
  });
}

async function fill(environment: LmdbEnvironment, file: IdentityFile, write: () => void): Promise<void> {
  assert(await environment.batch(write), 'the transaction is durable');
  await writeSentinel({ environment, meta: environment.table('meta') }, file);
  await environment.close();
}
