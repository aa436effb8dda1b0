import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

/** Spawns child processes, captures their output and exit status, and cleans them up. */

export const root: string = join(import.meta.dirname, '..', '..', '..');
/** Set where `bundle.ts` has built the package. */
const bundled = process.env.FLOTILLA_TEST_PACKAGE;
const SOURCES = {
  main: 'packages/cli/src/main.ts',
  client: 'packages/client/src/index.ts',
  raft: 'packages/library/src/index.ts',
};

/** The path of an entry point of the working tree: in the bundle if the test run has built one, and otherwise its source. */
export function testedEntry(name: keyof typeof SOURCES): string {
  return bundled === undefined ? join(root, SOURCES[name]) : join(bundled, `dist/bundle/esm/${name}.js`);
}

const main = testedEntry('main');

export interface Exit {
  readonly code: number | undefined;
  readonly signal: string | undefined;
}

/** An undefined variable is not inherited. */
export type Environment = Readonly<Record<string, string | undefined>>;

export interface StartOptions {
  readonly env?: Environment;
  readonly cwd?: string;
  readonly input?: string | Uint8Array;
  /** User to run the process as. Requires the tests to run as root. */
  readonly uid?: number;
}

/** Drops inherited `FLOTILLA_*` variables so that they cannot affect a test. */
function environment(extra: Environment = {}): Environment {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('FLOTILLA_'));
  return { ...Object.fromEntries(kept), NO_COLOR: '1', ...extra };
}

const alive = new Set<Running>();

export class Running {
  readonly out: string[] = [];
  readonly err: string[] = [];
  readonly exit: Promise<Exit>;
  readonly #child: ChildProcess;
  readonly #outBytes: Buffer[] = [];
  #waiting: { readonly check: () => void }[] = [];
  #exited: Exit | undefined;
  #closed = false;

  constructor(args: readonly string[], options: StartOptions & { readonly file?: string } = {}) {
    const words = options.file === undefined ? ['--conditions=flotilla-source', main, ...args] : args;
    this.#child = spawn(options.file ?? process.execPath, words, {
      stdio: ['pipe', 'pipe', 'pipe'],
      env: environment(options.env),
      cwd: options.cwd ?? root,
      ...(options.uid === undefined ? {} : { uid: options.uid }),
    });
    alive.add(this);
    const { stdin, stdout, stderr } = this.#child;
    stdin?.on('error', () => {});
    if (options.input === undefined) stdin?.end();
    else stdin?.end(options.input);
    stdout?.on('data', (chunk: Buffer) => this.#outBytes.push(chunk));
    this.#collect(stdout, this.out);
    this.#collect(stderr, this.err);
    this.exit = new Promise((resolve) => {
      // `close` comes after the last line, `exit` may come before it.
      this.#child.on('close', (code, signal) => {
        alive.delete(this);
        this.#closed = true;
        this.#exited = { code: code ?? undefined, signal: signal ?? undefined };
        resolve(this.#exited);
        this.#check();
      });
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get running(): boolean {
    return !this.#closed;
  }

  /** Raw standard output, for binary values. */
  get outBytes(): Uint8Array {
    return new Uint8Array(Buffer.concat(this.#outBytes));
  }

  signal(signal: 'SIGINT' | 'SIGTERM' | 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal);
  }

  /** Waits for the first matching line on either stream, including lines already received. */
  line(pattern: RegExp): Promise<string> {
    return this.#until(`a line like ${pattern}`, () =>
      [...this.out, ...this.err].find((line) => pattern.test(line)),
    );
  }

  /** Waits for the first event on standard output with this name and these fields. */
  event(
    name: string,
    fields: Readonly<Record<string, unknown>> = {},
  ): Promise<Readonly<Record<string, unknown>>> {
    const wanted = Object.entries({ event: name, ...fields });
    return this.#until(`the event ${name}`, () =>
      this.out.map(parse).find((value) => wanted.every(([field, each]) => value?.[field] === each)),
    );
  }

  async stop(signal: 'SIGINT' | 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<Exit> {
    this.signal(signal);
    return this.exit;
  }

  #collect(stream: NodeJS.ReadableStream | null, into: string[]): void {
    if (stream === null) return;
    createInterface({ input: stream }).on('line', (line) => {
      into.push(line);
      this.#check();
    });
  }

  #check(): void {
    for (const { check } of [...this.#waiting]) check();
  }

  #until<T>(what: string, find: () => T | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      const entry = {
        check: (): void => {
          const found = find();
          if (found === undefined && !this.#closed) return;
          this.#waiting = this.#waiting.filter((each) => each !== entry);
          if (found !== undefined) resolve(found);
          else reject(new Error(`${this.#describeExit()} ended before ${what}`));
        },
      };
      this.#waiting.push(entry);
      entry.check();
    });
  }

  #describeExit(): string {
    const { code, signal } = this.#exited ?? {};
    const words = [...this.out, ...this.err].slice(-20).join('\n');
    return `the process (exit code ${code}, signal ${signal}), which said\n${words}\n,`;
  }
}

/** A `flotilla` command: that of the working tree, of another checkout or of an installed package. */
export interface Binary {
  readonly name: string;
  spawn(args: readonly string[], env?: Environment): Running;
}

/** The working tree, from its bundle if the test run has built one. */
export const testedBinary: Binary = {
  name: 'working tree',
  spawn: (args, env = {}) => new Running(args, { env }),
};

/** Builds a shell command line. The arguments must not need quoting. */
export function commandLine(args: readonly string[]): string {
  return [process.execPath, '--conditions=flotilla-source', main, ...args].join(' ');
}

/** Runs a shell command line with `exec`, so that signals reach the command itself. */
export function runShell(command: string): Running {
  return new Running(['-c', `exec ${command}`], { file: 'sh' });
}

function parse(line: string): Record<string, unknown> | undefined {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}

export interface Result {
  readonly code: number | undefined;
  readonly out: string;
  readonly err: string;
  readonly bytes: Uint8Array;
}

/** Runs one command to completion. */
export async function flotilla(args: readonly string[], options: StartOptions = {}): Promise<Result> {
  const running = new Running(args, options);
  const { code } = await running.exit;
  return { code, out: running.out.join('\n'), err: running.err.join('\n'), bytes: running.outBytes };
}

/** Stops all remaining child processes. Call it at the end of each test file. */
export async function endAll(): Promise<void> {
  const left = [...alive];
  for (const running of left) running.signal('SIGTERM');
  const killTimer = setTimeout(() => {
    for (const running of left) if (running.running) running.signal('SIGKILL');
  }, 20_000);
  await Promise.all(left.map((running) => running.exit));
  clearTimeout(killTimer);
}

/** True while a process with that id exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
