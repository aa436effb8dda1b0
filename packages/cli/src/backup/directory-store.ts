import { createReadStream } from 'node:fs';
import { mkdir, open, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { Destination, StoredFile } from './destination.ts';

const READ_BYTES = 256 * 1024;

/** Backups contain all data of the cluster, so only their owner may read them. */
const FILE_MODE = 0o600;

async function unlessAbsent<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  await directory.sync().finally(() => directory.close());
}

async function createDirectory(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true });
  if (first === undefined) return;
  for (let created = path; created.length >= first.length; created = dirname(created))
    await syncDirectory(dirname(created));
}

/** Keeps backups in a directory of the file system. */
export class DirectoryStore implements Destination {
  readonly location: string;

  constructor(path: string) {
    this.location = resolve(path);
  }

  async write(name: string, data: AsyncIterable<Uint8Array>): Promise<void> {
    const path = join(this.location, name);
    const temporary = `${path}.tmp`;
    await createDirectory(dirname(path));
    const file = await open(temporary, 'wx', FILE_MODE);
    try {
      await writeFile(file, data);
      await file.sync();
      await rename(temporary, path);
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    } finally {
      await file.close();
    }
    await syncDirectory(dirname(path));
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    const path = join(this.location, name);
    // Opening a named pipe would block.
    if (!(await stat(path)).isFile()) throw new Error(`${path} is not a regular file`);
    yield* createReadStream(path, { highWaterMark: READ_BYTES });
  }

  async directories(): Promise<string[]> {
    const entries = (await unlessAbsent(readdir(this.location, { withFileTypes: true }))) ?? [];
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  }

  async files(directory: string): Promise<StoredFile[]> {
    const files: StoredFile[] = [];
    for (const entry of (await unlessAbsent(readdir(join(this.location, directory)))) ?? []) {
      const name = `${directory}/${entry}`;
      const found = await unlessAbsent(stat(join(this.location, name)));
      if (found !== undefined) files.push({ name, bytes: found.size, modifiedAt: found.mtimeMs });
    }
    return files;
  }

  async delete(name: string): Promise<void> {
    const path = join(this.location, name);
    await rm(path, { force: true });
    await unlessAbsent(syncDirectory(dirname(path)));
  }

  deleteDirectory(directory: string): Promise<void> {
    return rm(join(this.location, directory), { recursive: true, force: true });
  }
}
