import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import type { Io } from '@flotilla/cli';
import { type Binary, type Environment, Running, root, testedEntry } from './running.ts';

/** A release is typed as the working tree, so callers may use only what both have. */
interface Modules {
  '@flotilla/cli': typeof import('@flotilla/cli');
  '@flotilla/client': typeof import('@flotilla/client');
  '@flotilla/client/keyv': typeof import('@flotilla/client/keyv');
  '@flotilla/client/level': typeof import('@flotilla/client/level');
  '@flotilla/server/config': typeof import('@flotilla/server/config');
  '@flotilla/testkit': typeof import('@flotilla/testkit');
}

interface Manifest {
  readonly name: string;
  readonly exports: Readonly<Record<string, { readonly 'flotilla-source': string }>>;
}

export interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** An installed source tree, accessed only through its package entry points and its executable. */
export class Checkout implements Binary {
  readonly name: string;
  readonly root: string;
  /** Source files by import specifier. The subpaths below `internal/` are not public, and are omitted. */
  readonly entryPoints: ReadonlyMap<string, string>;

  constructor(name: string, directory: string) {
    this.name = name;
    this.root = directory;
    this.entryPoints = new Map(entryPointsIn(join(directory, 'packages')));
  }

  import<S extends keyof Modules>(specifier: S): Promise<Modules[S]> {
    const file = this.entryPoints.get(specifier);
    if (file === undefined) throw new Error(`${this.name} has no entry point ${specifier}`);
    return import(pathToFileURL(file).href);
  }

  /** The program and arguments that run `flotilla`. A release up to 0.8.0 installs its own Node.js. */
  command(args: readonly string[]): [string, ...string[]] {
    const main = this.root === root ? testedEntry('main') : join(this.root, 'packages/cli/src/main.ts');
    const own = join(this.root, 'node_modules/node/bin/node');
    return [existsSync(own) ? own : process.execPath, '--conditions=flotilla-source', main, ...args];
  }

  /** Starts `flotilla` as a child process. */
  spawn(args: readonly string[], env: Environment = {}): Running {
    const [file, ...words] = this.command(args);
    return new Running(words, { file, env });
  }

  /** Starts a single-store cluster, and resolves when it is ready. */
  startSingleStore(data: string, shards: number): Promise<{ store: Running; address: string }> {
    return this.startStore('s1', data, '--bootstrap=s1', `--shards=${shards}`);
  }

  async startStore(
    id: string,
    data: string,
    ...flags: string[]
  ): Promise<{ store: Running; address: string }> {
    const store = this.spawn([
      'store',
      '--json',
      `--id=${id}`,
      `--data=${data}`,
      '--listen=127.0.0.1:0',
      ...flags,
    ]);
    return { store, address: String((await store.event('ready')).address) };
  }

  /** Runs a `flotilla` command in this process. */
  async run(args: readonly string[]): Promise<CommandResult> {
    const { run } = await this.import('@flotilla/cli');
    const out: Buffer[] = [];
    const err: Buffer[] = [];
    const io = { stdin: Readable.from([]), stdout: collect(out), stderr: collect(err), environment: {} };
    const code = await run(args, io as Io);
    return { code, out: Buffer.concat(out).toString(), err: Buffer.concat(err).toString() };
  }

  /** Runs a command that must succeed, and returns its standard output. */
  async output(args: readonly string[]): Promise<string> {
    const { code, out, err } = await this.run(args);
    if (code === 0) return out;
    throw new Error(`flotilla ${args.join(' ')} (${this.name}) exited with ${code}:\n${out}${err}`);
  }
}

export const workingTree: Checkout = new Checkout('working tree', root);

function* entryPointsIn(packages: string): Iterable<[string, string]> {
  for (const folder of readdirSync(packages)) {
    const path = join(packages, folder, 'package.json');
    if (!existsSync(path)) continue;
    const manifest: Manifest = JSON.parse(readFileSync(path, 'utf8'));
    for (const [subpath, targets] of Object.entries(manifest.exports)) {
      if (subpath.startsWith('./internal/')) continue;
      yield [manifest.name + subpath.slice(1), join(packages, folder, targets['flotilla-source'])];
    }
  }
}

function collect(chunks: Buffer[]): Writable {
  return new Writable({
    write(chunk: Buffer, _encoding, done): void {
      chunks.push(chunk);
      done();
    },
  });
}
