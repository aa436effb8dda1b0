import { join } from 'node:path';
import { LmdbReader } from '@flotilla/storage';

/**
 * Reads the files of a running or stopped store directly. The reader must not use LMDB's lock file: sharing
 * it can hide commits from a running store, which then exits.
 */

const pageBytes = 4096;
const INDEX_AT = 16;

export type EnvironmentName = 'log' | 'state';

export interface Pages {
  /** Pages currently in use. */
  readonly live: number;
  /** Pages ever allocated. Those that are not live are free and are reused first. */
  readonly used: number;
}

/** Opens one LMDB environment of a data directory for the duration of a callback. */
async function withEnvironment<T>(
  data: string,
  name: EnvironmentName,
  read: (environment: LmdbReader) => T,
): Promise<T> {
  const environment = new LmdbReader(join(data, name));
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

/** Both log keys and state keys are prefixed with the gid. */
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

export async function groupOnDisk(data: string, gid: number): Promise<GroupOnDisk> {
  const count = (environment: LmdbReader, table: string): number =>
    tableOf(environment, table).getKeysCount(gidRange(gid));
  const state = await withEnvironment(data, 'state', (environment) => count(environment, 'records'));
  return withEnvironment(data, 'log', (environment) => ({
    state,
    logRuns: count(environment, 'runs'),
    hardStates: count(environment, 'hard'),
    replicas: count(environment, 'replicas'),
  }));
}

/** Returns the first index of the group's newest log on disk, or 0 if there is no log. */
export function firstLogIndex(data: string, gid: number): Promise<number> {
  return withEnvironment(data, 'log', (environment) => {
    const keys = [...tableOf(environment, 'runs').getKeys(gidRange(gid))].map((key) =>
      Buffer.from(key as unknown as Uint8Array),
    );
    // Keys sort by group, log epoch and index.
    const log = keys.at(-1)?.subarray(0, INDEX_AT);
    const first = keys.find((key) => log !== undefined && key.subarray(0, INDEX_AT).equals(log));
    return first === undefined ? 0 : Number(first.readBigUInt64BE(INDEX_AT));
  });
}

/** Counts, for each substring, the group's state keys that contain it. */
export function keysWith(data: string, gid: number, texts: readonly string[]): Promise<number[]> {
  return withEnvironment(data, 'state', (environment) => {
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
  return withEnvironment(data, 'state', (environment) => {
    const live = ['records', 'tails']
      .map((name) => tableOf(environment, name).getStats() as TableStats)
      .reduce((sum, each) => sum + each.treeBranchPageCount + each.treeLeafPageCount + each.overflowPages, 0);
    return { live, used: environment.usedBytes() / pageBytes };
  });
}
