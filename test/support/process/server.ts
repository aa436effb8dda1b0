import { waitForExit } from './processes.ts';
import { type Binary, type Environment, type Running, runShell } from './running.ts';

export type StopSignal = 'SIGTERM' | 'SIGKILL';

/** The announcement as text, or as an event with `--json`. */
const READY = /^(?:store \S+|gateway) is ready|"event":"ready"/;

export interface ServerOptions {
  readonly id: string;
  readonly binary: Binary;
  readonly args: readonly string[];
  readonly env?: Environment | undefined;
  /** Called when the process exits without `stop`. */
  readonly onFailure?: ((error: Error) => void) | undefined;
}

/** A store or a gateway that can be stopped and started again, also from another binary. */
export class Server {
  readonly id: string;
  readonly args: readonly string[];
  /** Every process that was started, oldest first. */
  readonly processes: { readonly binary: Binary; readonly running: Running }[] = [];
  readonly #options: ServerOptions;
  #binary: Binary;
  #running: Running | undefined;
  #ofDev: { readonly dev: Running; readonly pid: number } | undefined;

  constructor(options: ServerOptions) {
    this.id = options.id;
    this.args = options.args;
    this.#binary = options.binary;
    this.#options = options;
  }

  /** The binary of the last start. */
  get binary(): Binary {
    return this.#binary;
  }

  /** Undefined while the server is stopped, or while it is a child of `flotilla dev`. */
  get running(): Running | undefined {
    return this.#running;
  }

  get isDown(): boolean {
    return this.#running === undefined && this.#ofDev === undefined;
  }

  get pid(): number {
    return (this.#ofDev ?? this.#child).pid;
  }

  /** Attaches to a store that `flotilla dev` has started. Its restarts use the command that `dev` prints. */
  attach(dev: Running, pid: number): void {
    this.#ofDev = { dev, pid };
  }

  /** Starts a process without waiting for it. */
  spawn(binary: Binary = this.#binary): Running {
    if (this.#ofDev !== undefined || this.#running?.running) throw new Error(`${this.id} is up already`);
    const running = binary.spawn(this.args, this.#options.env);
    this.#binary = binary;
    this.#running = running;
    this.processes.push({ binary, running });
    void running.exit.then(({ code, signal }) => {
      if (this.#running !== running) return;
      const log = running.err.slice(-10).join('\n');
      this.#options.onFailure?.(
        new Error(`${this.id} exited with ${code ?? signal}. Its log ends with:\n${log}`),
      );
    });
    return running;
  }

  /** Resolves when the server is ready. */
  async start(binary?: Binary): Promise<void> {
    await this.spawn(binary).line(READY);
  }

  /** Waits for a matching line in the output of the current process. */
  line(pattern: RegExp): Promise<string> {
    return this.#child.line(pattern);
  }

  /** Waits for the exit. Rejects if our own child had exited before, or if it fails after SIGTERM. */
  async stop(signal: StopSignal = 'SIGTERM'): Promise<void> {
    if (this.#ofDev !== undefined) return this.#stopChildOf(this.#ofDev.dev, signal);
    const child = this.#child;
    this.#running = undefined;
    if (!child.running)
      throw new Error(`${this.id} exited unexpectedly:\n${child.err.slice(-10).join('\n')}`);
    const exit = await child.stop(signal);
    if (signal === 'SIGTERM' && exit.code !== 0)
      throw new Error(`${this.id} exited with ${exit.code ?? exit.signal} after SIGTERM`);
  }

  get #child(): Running {
    if (this.#running === undefined) throw new Error(`${this.id} is down, or is a child of dev`);
    return this.#running;
  }

  async #stopChildOf(dev: Running, signal: StopSignal): Promise<void> {
    const { id, pid } = this;
    this.#ofDev = undefined;
    process.kill(pid, signal);
    const { command } = await dev.event('store-ended', { id });
    this.#binary = { name: this.#binary.name, spawn: () => runShell(command as string) };
    await waitForExit(pid);
  }
}

export class Store extends Server {
  readonly address: string;
  /** The data directory. */
  readonly data: string;

  constructor(options: ServerOptions & { readonly address: string; readonly data: string }) {
    const { id, address, data, args } = options;
    super({ ...options, args: ['store', '--id', id, '--listen', address, '--data', data, ...args] });
    this.address = address;
    this.data = data;
  }
}
