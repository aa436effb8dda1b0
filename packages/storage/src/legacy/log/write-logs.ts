import { assert, type Entry } from '@flotilla/base';
import type { Hasher, ReplicaRecord } from '@flotilla/ports';
import { putCommit } from '../../lmdb/commit-record.ts';
import type { LmdbEnvironment, LmdbTable } from '../../lmdb/environment.ts';
import type { StoredLog } from '../../stored-log.ts';
import { batchKey, encodeBatch, encodeHardState, encodeReplica, groupKey, sumOf } from './format.ts';
import type { LogTables } from './recovery.ts';

const EPOCH = 1;
const TRANSACTION_BYTES = 4 * 1024 * 1024;
/** The format cannot mark a group as corrupt, but an invalid hard state has that effect. */
const INVALID_HARD_STATE = new Uint8Array(1);

type Put = readonly [table: LmdbTable, key: Uint8Array, value: Uint8Array];

export function logTablesOf(environment: Pick<LmdbEnvironment, 'table'>): LogTables {
  return {
    replicas: environment.table('replicas'),
    hardStates: environment.table('hard'),
    batches: environment.table('runs'),
  };
}

/** Fills an empty environment with the logs and the commit count, in several transactions. */
export async function writeLmdbLogs(
  environment: LmdbEnvironment,
  hasher: Hasher,
  logs: readonly StoredLog[],
  commits: number,
): Promise<void> {
  const tables = logTablesOf(environment);
  const puts: Put[] = [];
  let bytes = 0;
  const flush = async (): Promise<void> => {
    const isDurable = await environment.batch(() => {
      for (const [table, key, value] of puts.splice(0)) table.put(key, value);
      putCommit(environment.main, commits);
    });
    assert(isDurable, () => `${environment.path}: a transaction was refused`);
    bytes = 0;
  };
  for (const log of logs) {
    for (const put of putsOf(hasher, tables, log)) {
      puts.push(put);
      bytes += put[2].length;
      if (bytes >= TRANSACTION_BYTES) await flush();
    }
  }
  await flush();
}

function* putsOf(hasher: Hasher, tables: LogTables, log: StoredLog): Generator<Put> {
  const { group, record, hardState } = log;
  const key = groupKey(group);
  if (record !== undefined) yield [tables.replicas, key, encodeReplica(hasher, record, EPOCH)];
  if (hardState !== undefined) yield [tables.hardStates, key, encodeHardState(hasher, group, hardState)];
  const isIntact =
    record !== undefined &&
    log.damage.length === 0 &&
    (yield* batchPuts(hasher, tables.batches, log, record));
  if (!isIntact) yield [tables.hardStates, key, INVALID_HARD_STATE];
}

/** Stops and returns false at a corrupt batch. */
function* batchPuts(
  hasher: Hasher,
  table: LmdbTable,
  log: StoredLog,
  { group, start }: ReplicaRecord,
): Generator<Put, boolean> {
  let prevTerm = start.term;
  let prevSum = 0;
  for (const { first, entries, damage, readError } of log.runs()) {
    if (readError !== undefined) throw readError;
    if (damage !== undefined) return false;
    const value = encodeBatch(hasher, group, { epoch: EPOCH, first, prevTerm, prevSum }, entries);
    yield [table, batchKey(groupKey(group), EPOCH, first).slice(), value];
    prevTerm = (entries.at(-1) as Entry).term;
    prevSum = sumOf(value);
  }
  return true;
}
