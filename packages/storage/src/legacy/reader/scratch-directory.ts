import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '@flotilla/base';

/**
 * Creates a private directory in the first writable parent. A container with a read-only root file system has no
 * writable `/tmp`, but container runtimes always mount `/dev/shm`.
 */
export function makeScratchDirectory(parents: readonly string[] = [tmpdir(), '/dev/shm']): string {
  const failures: string[] = [];
  for (const parent of parents) {
    try {
      return mkdtempSync(join(parent, 'flotilla-read-'));
    } catch (error) {
      failures.push(`${parent} (${(error as NodeJS.ErrnoException).code})`);
    }
  }
  throw new UsageError(
    `cannot create a temporary lock file in ${failures.join(' or ')}: set TMPDIR to a writable directory`,
  );
}
