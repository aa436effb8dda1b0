import { limitArguments } from '../options/check.ts';

/** Typed events with one argument. A listener that throws affects neither the emitter nor the other listeners. */
export class Emitter<Events> {
  readonly #listeners: { [Name in keyof Events]?: Set<(value: Events[Name]) => void> } = {};

  /** Adds a listener for an event. */
  on<Name extends keyof Events>(name: Name, listener: (value: Events[Name]) => void): this {
    this.#listeners[name] ??= new Set();
    this.#listeners[name].add(listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof Events>(name: Name, listener: (value: Events[Name]) => void): this {
    this.#listeners[name]?.delete(listener);
    return this;
  }

  protected emit<Name extends keyof Events>(name: Name, value: Events[Name]): void {
    for (const listener of [...(this.#listeners[name] ?? [])]) {
      try {
        listener(value);
      } catch (error) {
        // Reported as an uncaught exception, as by `EventTarget`.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}

limitArguments(Emitter.prototype, {
  async: {},
  sync: { on: 2, off: 2 },
});
