import { createCipheriv, generateKeySync, type KeyObject, randomUUID } from 'node:crypto';
import { closeSync, openSync, read, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { fileProblemOf } from '@flotilla/base';
import { BackupError, type TemporaryFile } from '@flotilla/client';

const BLOCK_BYTES = 16;

const readAt = promisify(read);
/** A `RestoreSource` is never closed, so the file that it reads is closed once it is unreachable. */
const unreachable = new FinalizationRegistry<number>(closeSync);

function fail(cause: unknown): never {
  const why = fileProblemOf(cause)?.cause ?? (cause as Error).message;
  const advice = 'Set TMPDIR to a writable directory with enough free space';
  throw new BackupError('storage', `cannot use a temporary file in ${tmpdir()}: ${why}. ${advice}`, {
    cause,
  });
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

/** Encrypts or decrypts the bytes at a position. A key stream must not be used twice, and a spool writes each position once. */
function crypt(key: KeyObject, position: number, bytes: Uint8Array): Uint8Array {
  const counter = Buffer.alloc(BLOCK_BYTES);
  counter.writeBigUInt64BE(BigInt(Math.floor(position / BLOCK_BYTES)), BLOCK_BYTES - 8);
  const cipher = createCipheriv('aes-256-ctr', key, counter);
  cipher.update(counter.subarray(0, position % BLOCK_BYTES));
  return cipher.update(bytes);
}

/**
 * Returns a file that is created by its first write. It has no name, so that nothing remains of it after a crash. It is encrypted
 * with a key that exists only in memory, because the backup may be encrypted.
 */
export function temporaryFile(): TemporaryFile {
  const key = generateKeySync('aes', { length: 256 });
  let fd = -1;
  let isCreated = false;
  const file: TemporaryFile = {
    write(position, plain) {
      if (!isCreated) {
        [fd, isCreated] = [openUnnamed(), true];
        unreachable.register(file, fd, file);
      }
      const bytes = crypt(key, position, plain);
      try {
        for (let done = 0; done < bytes.length;)
          done += writeSync(fd, bytes, done, bytes.length - done, position + done);
      } catch (cause) {
        fail(cause);
      }
    },
    async read(position, into) {
      const { bytesRead } = await readAt(fd, into, 0, into.length, position).catch(fail);
      if (bytesRead !== into.length) fail(new Error('it ends early'));
      into.set(crypt(key, position, into));
    },
    close() {
      if (unreachable.unregister(file)) closeSync(fd);
      fd = -1;
    },
  };
  return file;
}
