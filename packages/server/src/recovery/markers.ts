import { writeFileSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { accessProblemOf, FlotillaError, KEEP_PROCESSES_ADVICE, withPath } from '@flotilla/base';
import { DataDirectoryError, decodeFile, pathExists, syncDirectory } from '@flotilla/storage';
import type { SurvivorReport } from '@flotilla/store';
import { decodeReports, encodeReport } from './reports.ts';

/** The two files that keep a store from starting on its data directory. */

/** Holds the reports of all survivors while a recovery is in progress, so that a repetition has the same plan. */
const JOURNAL = 'recovery';
/** Exists once the store has learned that its cluster was recovered without it. */
const FENCED = 'fenced';

export const FENCED_REASON: string =
  'this store is fenced, because its cluster was recovered without this data directory. Save any records that ' +
  'you need with flotilla dump --from-disk. To join again, confirm with flotilla status that every group has a quorum ' +
  `on the other stores, and only then move the directory away and start the store empty. ${KEEP_PROCESSES_ADVICE}`;

export function readJournal(directory: string): SurvivorReport[] | undefined {
  const path = join(directory, JOURNAL);
  if (!pathExists(path)) return undefined;
  try {
    return decodeFile(path, (bytes) => decodeReports(Buffer.from(bytes).toString(), path));
  } catch (cause) {
    if (cause instanceof FlotillaError) throw cause;
    const message =
      accessProblemOf(cause)?.text ??
      `${path} cannot be read: ${String(cause)}. Replace it with the same file of another survivor`;
    throw new DataDirectoryError('unreadable', message, { path }, { cause });
  }
}

export async function writeJournal(directory: string, reports: readonly SurvivorReport[]): Promise<void> {
  const path = join(directory, JOURNAL);
  await writeFile(`${path}.tmp`, `${reports.map(encodeReport).join('\n')}\n`, {
    mode: 0o600,
    flush: true,
  }).catch((error: unknown) => Promise.reject(withPath(error, path)));
  await rename(`${path}.tmp`, path);
  await syncDirectory(directory);
}

export async function removeJournal(directory: string): Promise<void> {
  await rm(join(directory, JOURNAL), { force: true });
  await syncDirectory(directory);
}

/** Synchronous, because the process exits next. If the file is lost, the store is fenced again at the next contact. */
export function markFenced(directory: string): void {
  writeFileSync(join(directory, FENCED), `${FENCED_REASON}\n`, { mode: 0o600, flush: true });
}

export function checkNotFenced(directory: string): void {
  if (!pathExists(join(directory, FENCED))) return;
  throw new DataDirectoryError('fenced', `${directory}: ${FENCED_REASON}`, { directory });
}

export function checkNotRecovering(directory: string): void {
  if (!pathExists(join(directory, JOURNAL))) return;
  const message = `the recovery of ${directory} was interrupted: run the same flotilla recover command again`;
  throw new DataDirectoryError('recovering', message, { directory });
}
