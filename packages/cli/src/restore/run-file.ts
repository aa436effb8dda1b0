import { randomBytes, randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { concatBytes, EMPTY_BYTES, Reader, u32At, Writer } from '@flotilla/base';
import { type BackupStore, encryptedBackupStore, type SavedRecord } from '@flotilla/client';
import { CommandFailure, ExitCode } from '../failure.ts';

export type Batches = AsyncIterable<readonly SavedRecord[]>;

const BLOCK_BYTES = 256 * 1024;
const LENGTH_BYTES = 4;
/** The length of the key, the expiry and the length of the value. */
const FIELD_BYTES = 14;
const NAME = 'of a temporary sort';

async function* encode(batches: Batches): AsyncGenerator<Uint8Array> {
  const out = new Writer();
  for await (const batch of batches) {
    for (const { key, value, expiresAt } of batch) {
      out.u32(FIELD_BYTES + key.length + value.length);
      out.bytes16(key);
      out.u53(expiresAt);
      out.bytes32(value);
      if (out.length < BLOCK_BYTES) continue;
      yield out.bytes.subarray(0, out.length);
      out.reset();
    }
  }
  yield out.take();
}

async function* decode(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<SavedRecord[]> {
  let rest = EMPTY_BYTES;
  for await (const chunk of chunks) {
    const bytes = concatBytes(rest, chunk);
    const from = new Reader(bytes);
    const batch: SavedRecord[] = [];
    const at = (): number => bytes.length - from.remaining;
    while (from.remaining >= LENGTH_BYTES && from.remaining >= LENGTH_BYTES + u32At(bytes, at())) {
      const length = from.u32();
      batch.push({ key: from.bytes16(length), expiresAt: from.u53(), value: from.bytes32(length) });
    }
    rest = bytes.subarray(at());
    if (batch.length > 0) yield batch;
  }
}

async function* chunksOf(file: FileHandle): AsyncGenerator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(BLOCK_BYTES);
  for (let position = 0; ; ) {
    const { bytesRead } = await file.read({ buffer, position }).catch(explain);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

function explain(error: NodeJS.ErrnoException): never {
  if (error.syscall === undefined) throw error;
  throw new CommandFailure(
    `cannot sort the records in ${tmpdir()}: ${error.message}. Set TMPDIR to a directory with space for twice their size`,
    ExitCode.refused,
    'FLOTILLA_FILE',
  );
}

/**
 * Records in a temporary file. The file has no name, so that even a killed process leaves nothing behind. It is encrypted
 * with a key that exists only in memory, because the backup may be encrypted.
 */
export class RunFile {
  readonly #file: FileHandle;
  readonly #store: BackupStore;

  static async create(batches: Batches): Promise<RunFile> {
    const path = join(tmpdir(), `flotilla-sort-${randomUUID()}`);
    const run = new RunFile(await open(path, 'wx+', 0o600).catch(explain));
    try {
      await unlink(path);
      await run.#store.write(NAME, encode(batches));
      return run;
    } catch (error) {
      await run.close();
      return explain(error as Error);
    }
  }

  private constructor(file: FileHandle) {
    const plain: BackupStore = { write: (_name, data) => writeFile(file, data), read: () => chunksOf(file) };
    this.#file = file;
    this.#store = encryptedBackupStore(plain, [randomBytes(32)]);
  }

  read(): Batches {
    return decode(this.#store.read(NAME));
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
