import { readdirSync, readFileSync } from 'node:fs';

/** A command and the processes that it has started. Windows has no groups, so there it is only the command. */
export class ProcessGroup {
  readonly #id: number;
  /** The last process that was found running. */
  #member: string | undefined;

  constructor(id: number) {
    this.#id = id;
  }

  /** Returns false if no process received the signal. */
  signal(signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(process.platform === 'win32' ? this.#id : -this.#id, signal);
    } catch {
      return false;
    }
  }

  isRunning(): boolean {
    if (!this.signal(0)) return false;
    if (process.platform !== 'linux') return true;
    // A zombie also accepts signals, and in a container without an init process it remains forever.
    if (this.#member === undefined || !this.#runs(this.#member))
      this.#member = readdirSync('/proc').find((name) => /^\d+$/.test(name) && this.#runs(name));
    return this.#member !== undefined;
  }

  #runs(pid: string): boolean {
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
      const [state, , group] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return Number(group) === this.#id && state !== 'Z';
    } catch {
      return false;
    }
  }
}
