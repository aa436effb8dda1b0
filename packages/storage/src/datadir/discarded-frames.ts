import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { type Entry, type GroupName, Xxh64 } from '@flotilla/base';
import { logLimits } from '../limits.ts';
import { FrameScanner, unlessInvalid } from '../wal/frame.ts';
import { RecordKind, readPayload } from '../wal/records.ts';
import type { TornFrame } from '../wal/recovery.ts';
import { SampledDiskSpace } from './disk-space.ts';
import { syncDirectory } from './sync-directory.ts';

const FOLDER = 'discarded';
/** Captures the offset of the frame in its segment. */
const FILE_NAME = /^\d{10}-(\d{10})-[\da-f]{8}\.frame$/;

/**
 * Durably copies an incomplete last frame before it is erased, because it may have been corrupted after it was
 * acknowledged. Nearly always a crash has torn it instead, so a failure is returned and must not prevent a start.
 * Only an operator deletes a copy, because nothing proves that another replica has its entries.
 */
export async function keepDiscardedFrame(
  path: string,
  frame: TornFrame,
): Promise<{ readonly copy: string } | { readonly notCopied: string }> {
  const folder = join(path, FOLDER);
  const temporary = join(folder, 'frame.tmp');
  const name = nameOf(frame);
  try {
    const disk = new SampledDiskSpace(path);
    disk.close();
    if (disk.freeBytes() < frame.bytes.length) return { notCopied: 'the disk is nearly full' };
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeFile(temporary, frame.bytes, { mode: 0o600, flush: true });
    await rename(temporary, join(folder, name));
    for (const directory of [folder, path]) await syncDirectory(directory);
    return { copy: join(folder, name) };
  } catch (cause) {
    await rm(temporary, { force: true }).catch(() => undefined);
    return { notCopied: String(cause) };
  }
}

/** Sorts in log order. Repeated starts give one frame the same name, so they add no copies. */
function nameOf({ segment, offset, bytes }: TornFrame): string {
  const position = [segment, offset].map((number) => String(number).padStart(10, '0')).join('-');
  return `${position}-${createHash('sha256').update(bytes).digest('hex').slice(0, 8)}.frame`;
}

/** The paths of the copies in a data directory, oldest first. */
export function discardedFrameFiles(path: string): string[] {
  const folder = join(path, FOLDER);
  try {
    const names = readdirSync(folder).filter((name) => FILE_NAME.test(name));
    return names.sort().map((name) => join(folder, name));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return [];
    throw error;
  }
}

interface DiscardedBatch {
  readonly group: GroupName;
  readonly isCorrupt: boolean;
  /** Those of a corrupt batch are unverified, and absent if it cannot be decoded. */
  readonly entries: readonly Entry[];
}

/** Returns the entries that a discarded frame would have appended, or undefined if its directory is unreadable. */
export function readDiscardedFrame(file: string): DiscardedBatch[] | undefined {
  const offset = Number(FILE_NAME.exec(basename(file))?.[1]);
  if (offset > logLimits.segmentBytes) return undefined;
  // A header is valid only at the offset that it names.
  const segment = Buffer.concat([Buffer.alloc(offset), readFileSync(file)]);
  const [frame] = new FrameScanner(new Xxh64(), segment, 0, undefined).frames();
  return frame?.records?.flatMap((record) => {
    if (record.kind !== RecordKind.append) return [];
    const { group, batch } = record;
    const payload = segment.subarray(batch.offset, batch.offset + batch.bytes);
    return {
      group,
      isCorrupt: batch.isCorrupt,
      entries: unlessInvalid(() => readPayload(payload, batch)) ?? [],
    };
  });
}
