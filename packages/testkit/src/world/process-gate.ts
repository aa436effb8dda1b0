import { DiskReadError } from '@flotilla/ports';

/** An injected disk read error, which is fatal to the process. */
export class ReadFailure extends Error {}

/**
 * Controls event delivery to a process. Events for a dead process are dropped. Events for a paused process
 * (SIGSTOP, a suspended machine) are queued and delivered together when it resumes.
 */
export class ProcessGate {
  /** Terminates the process after a read failure. If unset, the error propagates. */
  unreadable: ((cause: ReadFailure) => void) | undefined;
  #dead = false;
  #paused = false;
  #held: (() => void)[] = [];

  get isDead(): boolean {
    return this.#dead;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  /** Runs the callback, queues it if the process is paused, or drops it if the process is dead. */
  enter(callback: () => void): void {
    if (this.#dead) return;
    if (this.#paused) this.#held.push(callback);
    else this.#run(callback);
  }

  #run(callback: () => void): void {
    try {
      callback();
    } catch (cause) {
      if (!(cause instanceof ReadFailure || cause instanceof DiskReadError) || this.unreadable === undefined)
        throw cause;
      this.unreadable(cause);
    }
  }

  die(): void {
    this.#dead = true;
    this.#held = [];
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    const held = this.#held;
    this.#held = [];
    for (const callback of held) this.enter(callback);
  }
}
