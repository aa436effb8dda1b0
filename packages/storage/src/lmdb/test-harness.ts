import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Timers } from '@flotilla/ports';
import { type DiskStateOptions, DiskStateStore } from '../lsm/disk/disk-state-store.ts';
import { initializeCatalog } from '../lsm/disk/lmdb-catalog.ts';
import { LmdbEnvironment } from './environment.ts';

/** Helpers of the tests that use real files. Not exported by the package. */

const handles = new Map<number, NodeJS.Timeout>();
let lastTimer = 0;

export const realTimers: Timers = {
  set(delayMs, callback) {
    const id = ++lastTimer;
    const handle = setTimeout(() => {
      handles.delete(id);
      callback();
    }, delayMs);
    handles.set(id, handle.unref());
    return id;
  },
  clear(id) {
    clearTimeout(handles.get(id));
    handles.delete(id);
  },
  soon(callback) {
    setImmediate(callback);
  },
};

export interface TemporaryDirectory {
  readonly path: string;
  remove(): void;
}

export function temporaryDirectory(): TemporaryDirectory {
  const path = mkdtempSync(join(tmpdir(), 'flotilla-storage-'));
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}

/** Opens the state in `path`, and creates it if there is none. */
export async function openState(
  path: string,
  options: Partial<DiskStateOptions> = {},
): Promise<DiskStateStore> {
  const environment = new LmdbEnvironment(join(path, 'state'));
  await initializeCatalog(environment);
  return new DiskStateStore(environment, { timers: realTimers, paceMs: 0, ...options });
}

export function pause(ms = 1): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Changes the stored values of a closed environment directly. `change` returns undefined to delete. */
export async function changeValues(
  path: string,
  tableName: string,
  change: (value: Uint8Array, at: number) => Uint8Array | undefined,
): Promise<void> {
  const environment = new LmdbEnvironment(path);
  const table = environment.table(tableName);
  const pairs = [...table.getRange()].map(
    ({ key, value }) => [Uint8Array.from(key), Uint8Array.from(value)] as const,
  );
  await environment.batch(() => {
    pairs.forEach(([key, value], at) => {
      const changed = change(value, at);
      if (changed === undefined) table.remove(key);
      else if (changed !== value) table.put(key, changed);
    });
  });
  await environment.close();
}

export function flipped(value: Uint8Array, bit: number): Uint8Array {
  const changed = Uint8Array.from(value);
  changed[bit >> 3] = (changed[bit >> 3] as number) ^ (1 << (bit & 7));
  return changed;
}
