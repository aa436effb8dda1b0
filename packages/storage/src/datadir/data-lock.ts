import { randomUUID } from 'node:crypto';
import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { accessProblemOf, must, withPath } from '@flotilla/base';
import { isOutOfSpace } from '../out-of-space.ts';
import { DataDirectoryError } from './errors.ts';

/**
 * Enforces one process per data directory (rule L14). LMDB would admit a second process, and each would
 * invalidate the other's in-memory state. The lock must be released even after SIGKILL, so it consists of
 * listening sockets:
 *
 * - On Linux, an abstract socket named after the directory's device and inode. Binding is atomic and the
 *   name is never stale, but other containers have their own namespace.
 * - A uniquely named socket in the directory, visible to all local processes. Each process publishes its
 *   socket before it checks for others, so at least one of two concurrent processes sees the other and
 *   fails. With a shared name, both could find a stale socket, and one would remove the other's
 *   replacement. A socket that refuses connections is permanently stale, and any process may remove it.
 *
 * `lock.json` names the holder for operators and error messages only.
 */
export class DataLock {
  readonly #directory: string;
  readonly #directoryFd: number;
  readonly #servers: Server[] = [];
  /** Name of this process's socket in the directory. */
  #socket: string | undefined;

  private constructor(directory: string) {
    this.#directory = directory;
    this.#directoryFd = openSync(directory, 'r');
  }

  static async take(directory: string): Promise<DataLock> {
    const lock = new DataLock(directory);
    try {
      await lock.#bindAbstractSocket(START_ADVICE);
      await lock.#withShortPath(async (short) => {
        await lock.#publishSocket(short);
        for (const name of socketsIn(directory)) {
          if (name === lock.#socket) continue;
          const socket = join(short, name);
          if (await isListening(socket)) throw inUse(directory, START_ADVICE);
          rmSync(socket, { force: true });
        }
      });
      const holder = { pid: process.pid, host: hostname(), since: new Date().toISOString() };
      writeHolder(directory, `${JSON.stringify(holder)}\n`);
      return lock;
    } catch (error) {
      await lock.release();
      throw withPath(error, directory);
    }
  }

  /** Takes the full lock if the directory is writable, and otherwise the read-only one. */
  static takeForReading(directory: string): Promise<DataLock> {
    return DataLock.take(directory).catch((error: unknown) => {
      if (accessProblemOf(error) === undefined && !isOutOfSpace(error)) throw error;
      return DataLock.takeReadOnly(directory);
    });
  }

  /**
   * Locks without modifying the directory. Detects any store that this user runs on this machine. Only on Linux and in
   * the same container does it detect that of another user, and exclude one that starts later.
   */
  static async takeReadOnly(directory: string): Promise<DataLock> {
    const lock = new DataLock(directory);
    try {
      await lock.#bindAbstractSocket(INSPECT_ADVICE);
      await lock.#withShortPath(async (short) => {
        for (const name of socketsIn(directory)) {
          // Connecting needs write access to the socket, and a store that crashed leaves its socket behind.
          const isInUse = await isListening(join(short, name)).catch((error: unknown) => {
            if (accessProblemOf(error) === undefined) throw error;
            return false;
          });
          if (isInUse) throw inUse(directory, INSPECT_ADVICE);
        }
      });
      return lock;
    } catch (error) {
      await lock.release();
      throw withPath(error, directory);
    }
  }

  async #bindAbstractSocket(advice: string): Promise<void> {
    if (process.platform !== 'linux') return;
    const { dev, ino } = statSync(this.#directory, { bigint: true });
    const server = await listen(`\0flotilla-data-${dev}-${ino}`);
    if (server === undefined) throw inUse(this.#directory, advice);
    this.#servers.push(server);
  }

  /** Renames the socket into place once it is listening, so that no other process considers it stale. */
  async #publishSocket(directory: string): Promise<void> {
    const name = `lock-${randomUUID().slice(0, 8)}.sock`;
    const path = join(directory, name);
    this.#servers.push(must(await listen(`${path}.new`), 'an unused socket name'));
    renameSync(`${path}.new`, path);
    this.#socket = name;
  }

  /** Calls `use` with a short path of the directory, because socket paths are limited to about 100 bytes. */
  async #withShortPath(use: (directory: string) => Promise<void>): Promise<void> {
    if (process.platform === 'linux') return use(`/proc/self/fd/${this.#directoryFd}`);
    if (Buffer.byteLength(this.#directory) <= DIRECTORY_BYTES_MAX) return use(this.#directory);
    // Not TMPDIR, which may be long too. A socket stays bound after the link is removed.
    const temporary = mkdtempSync('/tmp/flotilla-');
    try {
      const link = join(temporary, 'data');
      symlinkSync(realpathSync(this.#directory), link);
      await use(link);
    } finally {
      rmSync(temporary, { recursive: true, force: true });
    }
  }

  async release(): Promise<void> {
    if (this.#socket !== undefined) rmSync(join(this.#directory, this.#socket), { force: true });
    await Promise.all(this.#servers.map((server) => new Promise((resolve) => server.close(resolve))));
    closeSync(this.#directoryFd);
  }
}

/** macOS allows 103 bytes in a socket path. */
const DIRECTORY_BYTES_MAX = 103 - '/lock-01234567.sock.new'.length;

const START_ADVICE =
  'Two processes would corrupt the data directory: stop the other one first, or use a different directory';
const INSPECT_ADVICE =
  'The files of a running store change while they are read: stop the store first, or use flotilla status and ' +
  'flotilla debug bundle';

/** Listens and closes every connection immediately. Returns undefined if the name is in use. */
function listen(path: string): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(undefined);
      else reject(error);
    });
    // By default, the workers of node:cluster would share one socket, which their primary binds.
    server.listen({ path, exclusive: true }, () => {
      server.unref();
      resolve(server);
    });
  });
}

function isListening(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect(path);
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNREFUSED' || error.code === 'ENOENT') resolve(false);
      else reject(error);
    });
  });
}

function socketsIn(directory: string): string[] {
  return readdirSync(directory).filter((name) => name.startsWith('lock-') && name.endsWith('.sock'));
}

function holderPath(directory: string): string {
  return join(directory, 'lock.json');
}

/** Ignores a full disk: the store must still start so that data can be deleted. */
function writeHolder(directory: string, holder: string): void {
  try {
    writeFileSync(holderPath(directory), holder, { mode: 0o600 });
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
  }
}

function inUse(directory: string, advice: string): DataDirectoryError {
  let holder = 'another process';
  try {
    const { pid, host } = JSON.parse(readFileSync(holderPath(directory), 'utf8')) as {
      readonly pid: number;
      readonly host: string;
    };
    holder = host === hostname() ? `pid ${pid}` : `pid ${pid} on ${host}`;
  } catch {
    // The holder has not written the file yet.
  }
  return new DataDirectoryError('in-use', `${directory} is already in use by ${holder}. ${advice}`, {
    directory,
    holder,
  });
}
