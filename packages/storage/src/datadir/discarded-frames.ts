import { createHash } from 'node:crypto';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TornFrame } from '../wal/recovery.ts';
import { SampledDiskSpace } from './disk-space.ts';
import { syncDirectory } from './sync-directory.ts';

const FOLDER = 'discarded';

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
