import { limits } from '../limits.ts';

/** The memory of a cached script without its source. */
const ENTRY_BYTES = 256;

/** The scripts of one credential, by SHA-1. When it is full, it drops those that were used least recently. */
export class ScriptCache {
  readonly #sources = new Map<string, string>();
  #bytes = 0;

  get(sha: string): string | undefined {
    const source = this.#sources.get(sha);
    if (source !== undefined) this.add(sha, source);
    return source;
  }

  add(sha: string, source: string): void {
    this.#delete(sha);
    this.#sources.set(sha, source);
    this.#bytes += ENTRY_BYTES + source.length;
    while (this.#bytes > limits.scriptCacheBytes) this.#delete(this.#sources.keys().next().value as string);
  }

  clear(): void {
    this.#sources.clear();
    this.#bytes = 0;
  }

  #delete(sha: string): void {
    const source = this.#sources.get(sha);
    if (source === undefined) return;
    this.#sources.delete(sha);
    this.#bytes -= ENTRY_BYTES + source.length;
  }
}
