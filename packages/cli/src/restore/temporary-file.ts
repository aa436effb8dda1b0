import { randomUUID } from 'node:crypto';
import { closeSync, openSync, read, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { BackupError, type TemporaryFile } from '@flotilla/client';

const readAt = promisify(read);
/** A `RestoreSource` is never closed, so the file that it reads is closed once it is unreachable. */
const unreachable = new FinalizationRegistry<number>(closeSync);

function fail(cause: unknown): never {
  const advice = 'Set TMPDIR to a directory with room for the changes since the backup';
  throw new BackupError(
    'storage',
    `cannot use a temporary file in ${tmpdir()}: ${(cause as Error).message}. ${advice}`,
    { cause },
  );
}

function openUnnamed(): number {
  const path = join(tmpdir(), `flotilla-${randomUUID()}`);
  try {
    const fd = openSync(path, 'wx+', 0o600);
    unlinkSync(path);
    return fd;
  } catch (cause) {
    return fail(cause);
  }
}

/** Creates a file without a name, so that nothing remains of it after a crash. */
export function temporaryFile(): TemporaryFile {
  const fd = openUnnamed();
  const file: TemporaryFile = {
    write(position, bytes) {
      try {
        for (let done = 0; done < bytes.length; )
          done += writeSync(fd, bytes, done, bytes.length - done, position + done);
      } catch (cause) {
        fail(cause);
      }
    },
    async read(position, into) {
      const { bytesRead } = await readAt(fd, into, 0, into.length, position).catch(fail);
      if (bytesRead !== into.length) fail(new Error('it ends early'));
    },
    close() {
      if (unreachable.unregister(file)) closeSync(fd);
    },
  };
  unreachable.register(file, fd, file);
  return file;
}
