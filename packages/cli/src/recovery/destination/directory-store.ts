import { createReadStream } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { createDirectory, syncDirectory, unlessAbsent, writeFileAtomically } from '@flotilla/server/objects';
import { ignoreInGit } from '@flotilla/server/texts';
import { type Destination, isInRange, type NameRange, type StoredFile } from './destination.ts';

const READ_BYTES = 256 * 1024;

/** Keeps backups in a directory of the file system. */
export class DirectoryStore implements Destination {
  readonly location: string;
  #hasWritten = false;

  constructor(path: string) {
    this.location = resolve(path);
  }

  async write(name: string, data: AsyncIterable<Uint8Array>): Promise<void> {
    if (!this.#hasWritten) {
      await createDirectory(this.location);
      ignoreInGit(this.location);
      this.#hasWritten = true;
    }
    await writeFileAtomically(join(this.location, name), data);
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

  async files(directory: string, range?: NameRange): Promise<StoredFile[]> {
    const files: StoredFile[] = [];
    for (const entry of (await unlessAbsent(readdir(join(this.location, directory)))) ?? []) {
      const name = `${directory}/${entry}`;
      if (!isInRange(name, range)) continue;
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
