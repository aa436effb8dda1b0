import { readdir, rm, rmdir, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { accessProblemOf } from '@flotilla/base';
import type { ObjectPage } from '@flotilla/ports';
import { openFile } from '@flotilla/storage/internal/open-file';
import { isProbeName } from '@flotilla/wire';
import { type ObjectDriver, ObjectError, PAGE_OBJECTS } from './driver.ts';
import { createDirectory, TEMPORARY_SUFFIX, unlessAbsent, writeFileAtomically } from './files.ts';

/** A temporary file of this age was left by a crash. */
const ABANDONED_MS = 3_600_000;
const deniedCodes: readonly unknown[] = ['EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'ENAMETOOLONG'];

/** Keeps each object in a file. */
export class DirectoryDriver implements ObjectDriver {
  readonly #root: string;
  /** A call on a hung network volume holds its thread. The log needs the other half of Node's pool. */
  #freeThreads = Math.max(1, Math.floor((Number(process.env.UV_THREADPOOL_SIZE) || 4) / 2));
  readonly #waiting = new Set<() => void>();
  /** The directories that each probe has created. They are deleted with it. */
  readonly #probeDirectories = new Map<string, readonly string[]>();
  #hasStored = false;
  /** The sorted names of a listing that has further pages. */
  #listing:
    | {
        readonly prefix: string;
        readonly after: string;
        readonly names: readonly string[];
        readonly at: number;
      }
    | undefined;

  constructor(root: string) {
    this.#root = root;
  }

  put(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.#withThread(signal, async () => {
      const path = join(this.#root, name);
      if (isProbeName(name)) this.#probeDirectories.set(name, await createDirectory(dirname(path)));
      else {
        await this.#requireClusterDirectory(name);
        // A later write reports a fault of the volume.
        if (!this.#hasStored) await this.#ignoreInGit().catch(() => {});
        this.#hasStored = true;
      }
      await writeFileAtomically(path, bytes);
    });
  }

  read(name: string, offset: number, length: number, signal: AbortSignal): Promise<Uint8Array> {
    return this.#withThread(signal, async () => {
      const file = await unlessAbsent(openFile(join(this.#root, name), 'r'));
      if (file === undefined) {
        await this.#requireClusterDirectory(name);
        throw new ObjectError('missing', 'the file does not exist');
      }
      try {
        const bytes = new Uint8Array(length);
        for (let at = 0; at < length;) {
          const { bytesRead } = await file.read(bytes, at, length - at, offset + at);
          if (bytesRead === 0) return bytes.subarray(0, at);
          at += bytesRead;
        }
        return bytes;
      } finally {
        await file.close();
      }
    });
  }

  /** Deletes an object without a sync: the next collection deletes one that a crash has brought back. */
  delete(name: string, signal: AbortSignal): Promise<void> {
    return this.#withThread(signal, async () => {
      await this.#requireClusterDirectory(name);
      await rm(join(this.#root, name), { force: true });
      // Another probe or cluster may use a directory by now.
      for (const directory of this.#probeDirectories.get(name) ?? []) await rmdir(directory).catch(() => {});
      this.#probeDirectories.delete(name);
    });
  }

  /** Lists a page of objects. It also removes abandoned temporary files, which the caller never sees. */
  list(prefix: string, after: string, signal: AbortSignal): Promise<ObjectPage> {
    return this.#withThread(signal, async () => {
      await this.#requireClusterDirectory(prefix);
      const objects: ObjectPage['objects'][number][] = [];
      const resumed =
        this.#listing?.prefix === prefix && this.#listing.after === after ? this.#listing : undefined;
      if (resumed !== undefined) this.#listing = undefined;
      const names = resumed?.names ?? (await this.#namesUnder(prefix)).filter((each) => each > after).sort();
      for (let at = resumed?.at ?? 0; at < names.length; at++) {
        if (objects.length === PAGE_OBJECTS) {
          this.#listing = { prefix, after: objects.at(-1)?.name ?? after, names, at };
          return { objects, more: true };
        }
        const name = names[at] as string;
        const path = join(this.#root, name);
        const found = await unlessAbsent(stat(path));
        if (found === undefined) continue;
        if (!name.endsWith(TEMPORARY_SUFFIX)) objects.push({ name, bytes: found.size });
        else if (Date.now() - found.mtimeMs > ABANDONED_MS) await rm(path, { force: true });
      }
      return { objects, more: false };
    });
  }

  /** Makes Git ignore a root that has only the cluster's directory. Unlike `ignoreInGit`, it cannot block on a hung volume. */
  async #ignoreInGit(): Promise<void> {
    if ((await readdir(this.#root)).length === 1)
      await writeFile(join(this.#root, '.gitignore'), '*\n', { flag: 'wx' });
  }

  async #namesUnder(prefix: string): Promise<string[]> {
    const entries = await unlessAbsent(readdir(join(this.#root, prefix), { withFileTypes: true }));
    let names: string[] = [];
    for (const entry of entries ?? []) {
      if (entry.isDirectory()) names = names.concat(await this.#namesUnder(`${prefix}${entry.name}/`));
      else names.push(prefix + entry.name);
    }
    return names;
  }

  /**
   * Throws unless the cluster's directory exists. The first segment of a name is a directory that only the probes of
   * `tier init` create. A volume that is not mounted must neither look empty nor be replaced by a local directory.
   */
  async #requireClusterDirectory(name: string): Promise<void> {
    const path = join(this.#root, ...name.split('/', 1));
    if ((await unlessAbsent(stat(path))) === undefined)
      throw new Error(`the directory ${path} does not exist: mount the volume that the stores share`);
  }

  async #withThread<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    if (this.#freeThreads > 0) this.#freeThreads--;
    else await this.#nextThread(signal);
    try {
      return await work();
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      throw deniedCodes.includes(code)
        ? new ObjectError('denied', accessProblemOf(error)?.text ?? message)
        : error;
    } finally {
      const [resume] = this.#waiting;
      if (resume === undefined) this.#freeThreads++;
      else resume();
    }
  }

  #nextThread(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const resume = (): void => {
        this.#waiting.delete(resume);
        resolve();
      };
      this.#waiting.add(resume);
      signal.addEventListener('abort', () => {
        this.#waiting.delete(resume);
        reject(signal.reason);
      });
    });
  }
}
