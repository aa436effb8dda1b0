import { AbstractChainedBatch } from 'abstract-level';

export type Operation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

type Write = (operations: readonly Operation[]) => Promise<void>;

/** A custom encoding can return anything. The write then reports it. */
function copyOf(bytes: Uint8Array): Uint8Array {
  return bytes instanceof Uint8Array ? Buffer.from(bytes) : bytes;
}

/** A chained batch. Unlike the default of abstract-level, it lets the caller reuse its buffers before `write`. */
export class LevelBatch extends AbstractChainedBatch<object, Uint8Array, Uint8Array> {
  readonly #write: Write;
  #operations: Operation[] = [];

  constructor(level: object, write: Write) {
    super(level);
    this.#write = write;
  }

  _put(key: Uint8Array, value: Uint8Array): void {
    this.#operations.push({ type: 'put', key: copyOf(key), value: copyOf(value) });
  }

  _del(key: Uint8Array): void {
    this.#operations.push({ type: 'del', key: copyOf(key) });
  }

  _clear(): void {
    this.#operations = [];
  }

  _write(): Promise<void> {
    return this.#write(this.#operations);
  }
}
