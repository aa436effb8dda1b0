import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CorruptionError } from '@flotilla/base';
import { openStoppedState, readStoredLogs, type StoredLog } from '@flotilla/storage';
import { unlessCorrupt } from '../../../packages/storage/src/lsm/salvage/rebuilt-indexes.ts';
import { BlockKind, contentsOf, headerOf } from '../../../packages/storage/src/lsm/table/block.ts';

/** Direct access to the files of a running or stopped store. */

const TABLES = 'state/tables';
const ATTEMPTS = 20;

export function tableFiles(data: string): string[] {
  const names = readdirSync(join(data, TABLES)).filter((name) => name.endsWith('.table'));
  return names.sort().map((name) => join(data, TABLES, name));
}

export function tableBytes(data: string): number {
  return tableFiles(data).reduce(
    (sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}

/** Where the blocks with this text end in a table. A large value counts only in its own block, and not beside its key. */
export function blockEndsWith(table: Uint8Array, text: string): number[] {
  const found: { readonly kind: number; readonly end: number }[] = [];
  for (let at = 0; at < table.length;) {
    const { kind, bytes } = headerOf(table.subarray(at));
    const end = at + bytes;
    // The table is still being written, or was written before the store had learned the cluster's format.
    if (bytes === 0 || end > table.length) break;
    const contents = unlessCorrupt(() => contentsOf(table.subarray(at, end), 2));
    if (kind !== BlockKind.index && Buffer.from(contents ?? []).includes(text)) found.push({ kind, end });
    at = end;
  }
  const values = found.filter(({ kind }) => kind === BlockKind.value);
  return (values.length > 0 ? values : found).map(({ end }) => end);
}

/** Flips one bit in each block of the tables that has the text, and returns the changed files. */
export function flipBitIn(data: string, text: string): string[] {
  const files = tableFiles(data).filter((file) => blockEndsWith(readFileSync(file), text).length > 0);
  if (files.length === 0) throw new Error(`no table in ${data} contains ${text}`);
  for (const file of files) {
    const bytes = readFileSync(file);
    // The last byte before the checksum.
    for (const end of blockEndsWith(bytes, text)) bytes.writeUInt8(bytes.readUInt8(end - 5) ^ 1, end - 5);
    writeFileSync(file, bytes, { flag: 'r+' });
  }
  return files;
}

/** State keys are prefixed with the gid. */
function gidKey(gid: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, gid);
  return bytes;
}

/** Reads a copy, because a running store holds the lock. A copy that overlaps a merge can be inconsistent. */
async function stateKeys(data: string, gid: number): Promise<string[]> {
  for (let attempt = 1; ; attempt++) {
    const copy = mkdtempSync(join(tmpdir(), 'flotilla-state-'));
    try {
      for (const name of ['identity.json', `${TABLES}/data.mdb`]) cpSync(join(data, name), join(copy, name));
      for (const file of tableFiles(data)) cpSync(file, join(copy, file.slice(data.length)));
      return await stoppedStateKeys(copy, gid);
    } catch (error) {
      const isRace = error instanceof CorruptionError || (error as NodeJS.ErrnoException).code === 'ENOENT';
      if (!isRace || attempt === ATTEMPTS) throw error;
    } finally {
      rmSync(copy, { recursive: true });
    }
  }
}

async function stoppedStateKeys(data: string, gid: number): Promise<string[]> {
  const stopped = await openStoppedState(data);
  try {
    if (stopped.damage.length > 0) throw new CorruptionError(stopped.damage.join('; '));
    const keys: string[] = [];
    const view = stopped.view((why) => {
      throw why;
    });
    view.scan(gidKey(gid), gidKey(gid + 1), (key) => keys.push(Buffer.from(key).toString('latin1')) > 0);
    return keys;
  } finally {
    await stopped.close();
  }
}

export interface GroupOnDisk {
  /** Number of state keys across all replicas of the group. */
  readonly state: number;
  readonly logBatches: number;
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
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || attempt === ATTEMPTS) throw error;
    }
  }
}

export async function groupOnDisk(data: string, gid: number): Promise<GroupOnDisk> {
  const state = (await stateKeys(data, gid)).length;
  return withLogs(data, gid, (logs) => ({
    state,
    logBatches: logs.flatMap((log) => [...log.runs()]).length,
    hardStates: logs.filter(({ hardState }) => hardState !== undefined).length,
    replicas: logs.filter(({ record }) => record !== undefined).length,
  }));
}

/** Returns the first index of the group's newest log on disk, or 0 if there is no log. */
export function firstLogIndex(data: string, gid: number): number {
  return withLogs(data, gid, (logs) => (logs.at(-1)?.record?.start.index ?? -1) + 1);
}

/** Counts, for each substring, the group's state keys that contain it. */
export async function keysWith(data: string, gid: number, texts: readonly string[]): Promise<number[]> {
  const keys = await stateKeys(data, gid);
  return texts.map((text) => keys.filter((key) => key.includes(text)).length);
}
