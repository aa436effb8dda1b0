import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Running } from '../../../test/support/process/running.ts';
import { filesIn } from '../lib/vitals.ts';

const MOUNT = '/sys/fs/cgroup';
/** Joins the cgroup $0, and reads the files that follow. */
const READ_FILES = 'echo $$ > "$0/cgroup.procs" && exec cat "$@" > /dev/null';

interface Cgroup {
  readonly version: 1 | 2;
  readonly directory: string;
}

/** Finds the cgroup that controls memory in the text of /proc/self/cgroup. */
export function memoryCgroupIn(text: string): Cgroup {
  const path = /^\d+:memory:(.*)$/m.exec(text)?.[1];
  if (path !== undefined) return { version: 1, directory: join(MOUNT, 'memory', path) };
  const unified = /^0::(.*)$/m.exec(text)?.[1];
  if (unified === undefined) throw new Error('this process has no memory cgroup');
  return { version: 2, directory: join(MOUNT, unified) };
}

function moveInto(directory: string, pid: number): void {
  writeFileSync(join(directory, 'cgroup.procs'), `${pid}`);
}

/** Limits the memory of each server, including its page cache, with a child of this process's cgroup. */
export class MemoryLimit {
  readonly bytes: number;
  readonly #own: Cgroup;
  readonly #changes = new DisposableStack();
  readonly #unlimited: { directory: string; reader: Running }[] = [];

  /** The cgroups are removed when this process exits, by which time the servers have stopped. */
  constructor(bytes: number) {
    this.bytes = Math.floor(bytes);
    this.#own = memoryCgroupIn(readFileSync('/proc/self/cgroup', 'utf8'));
    process.once('exit', () => this.#changes.dispose());
    // With either version, this fails early if the permission is missing.
    const leaf = this.#create(process.pid);
    if (this.#own.version === 2) this.#enableController(leaf);
  }

  /**
   * Call it right after the server is spawned, because pages stay charged to the cgroup that first used them.
   * The server's data is read once, so that every subject starts with as much of it cached as the limit allows.
   */
  add(pid: number, data: string): void {
    const directory = this.#create(pid);
    moveInto(directory, pid);
    this.#unlimited.push({
      directory,
      reader: new Running(['-c', READ_FILES, directory, ...filesIn(data)], { file: 'sh' }),
    });
  }

  /** Limits the servers that have been added. */
  async enforce(): Promise<void> {
    for (const { directory, reader } of this.#unlimited.splice(0)) {
      // Its exit code is ignored, because a starting server may delete files.
      await reader.exit;
      this.#apply(directory);
    }
  }

  /** Creates a limited cgroup for a server that joins it before it starts, as in a container. Returns its directory. */
  container(name: string): string {
    const directory = this.#create(`${process.pid}-${name}`);
    this.#apply(directory);
    return directory;
  }

  #apply(directory: string): void {
    const [limit, swap] =
      this.#own.version === 1
        ? ['memory.limit_in_bytes', 'memory.swappiness']
        : ['memory.max', 'memory.swap.max'];
    if (existsSync(join(directory, swap))) writeFileSync(join(directory, swap), '0');
    try {
      writeFileSync(join(directory, limit), `${this.bytes}`);
    } catch (cause) {
      throw new Error('cannot reduce the memory of a server to the limit: raise --memory-limit', { cause });
    }
  }

  #create(name: number | string): string {
    const directory = join(this.#own.directory, `flotilla-bench-${name}`);
    mkdirSync(directory);
    return this.#changes.adopt(directory, rmdirSync);
  }

  /** Version 2 enables a controller for the children of a cgroup only if that cgroup has no processes itself. */
  #enableController(leaf: string): void {
    const { directory } = this.#own;
    const control = join(directory, 'cgroup.subtree_control');
    if (readFileSync(control, 'utf8').includes('memory')) return;
    if (readFileSync(join(directory, 'cgroup.procs'), 'utf8').trim() !== `${process.pid}`)
      throw new Error(`${directory} contains other processes`);
    moveInto(leaf, process.pid);
    this.#changes.defer(() => moveInto(directory, process.pid));
    writeFileSync(control, '+memory');
    this.#changes.defer(() => writeFileSync(control, '-memory'));
  }
}
