import { join } from 'node:path';
import { LmdbReader, readStoredLogs, type StoredLog } from '@flotilla/storage';

/**
 * Reads the files of a running or stopped store directly. The reader must not use LMDB's lock file: sharing
 * it can hide commits from a running store, which then exits.
 */

const pageBytes = 4096;

export interface Pages {
  /** Pages currently in use. */
  readonly live: number;
  /** Pages ever allocated. Those that are not live are free and are reused first. */
  readonly used: number;
}

/** Opens the state of a data directory for the duration of a callback. */
async function withState<T>(data: string, read: (environment: LmdbReader) => T): Promise<T> {
  const environment = new LmdbReader(join(data, 'state'));
  try {
    return read(environment);
  } finally {
    await environment.close();
  }
}

function tableOf(environment: LmdbReader, name: string): NonNullable<ReturnType<LmdbReader['table']>> {
  const table = environment.table(name);
  if (table === undefined) throw new Error(`${environment.path} has no table ${name}`);
  return table;
}

/** State keys are prefixed with the gid. */
function gidRange(gid: number): { readonly start: Uint8Array; readonly end: Uint8Array } {
  const bytesOf = (value: number): Uint8Array => {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setUint32(0, value);
    return bytes;
  };
  return { start: bytesOf(gid), end: bytesOf(gid + 1) };
}

export interface GroupOnDisk {
  /** Number of state keys across all replicas of the group. */
  readonly state: number;
  readonly logRuns: number;
  readonly hardStates: number;
  /** Number of replica records. The record of a removed replica is never deleted. */
  readonly replicas: number;
}

/** A running store may delete or rename a segment between the listing and the read. */
function withLogs<T>(data: string, gid: number, read: (logs: StoredLog[]) => T): T {
  for (let attempt = 1; ; attempt++) {
    try {
      return read(readStoredLogs(join(data, 'wal')).filter(({ group }) => group.gid === gid));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || attempt === 5) throw error;
    }
  }
}

export async function groupOnDisk(data: string, gid: number): Promise<GroupOnDisk> {
  const state = await withState(data, (environment) =>
    tableOf(environment, 'records').getKeysCount(gidRange(gid)),
  );
  return withLogs(data, gid, (logs) => ({
    state,
    logRuns: logs.flatMap((log) => [...log.runs()]).length,
    hardStates: logs.filter(({ hardState }) => hardState !== undefined).length,
    replicas: logs.filter(({ record }) => record !== undefined).length,
  }));
}

/** Returns the first index of the group's newest log on disk, or 0 if there is no log. */
export function firstLogIndex(data: string, gid: number): number {
  return withLogs(data, gid, (logs) => (logs.at(-1)?.record?.start.index ?? -1) + 1);
}

/** Counts, for each substring, the group's state keys that contain it. */
export function keysWith(data: string, gid: number, texts: readonly string[]): Promise<number[]> {
  return withState(data, (environment) => {
    const counts = texts.map(() => 0);
    for (const key of tableOf(environment, 'records').getKeys(gidRange(gid))) {
      const text = Buffer.from(key as unknown as Uint8Array).toString('latin1');
      texts.forEach((part, at) => {
        if (text.includes(part)) counts[at] = (counts[at] ?? 0) + 1;
      });
    }
    return counts;
  });
}

interface TableStats {
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

export function statePages(data: string): Promise<Pages> {
  return withState(data, (environment) => {
    const live = ['records', 'tails']
      .map((name) => tableOf(environment, name).getStats() as TableStats)
      .reduce((sum, each) => sum + each.treeBranchPageCount + each.treeLeafPageCount + each.overflowPages, 0);
    return { live, used: environment.usedBytes() / pageBytes };
  });
}
