/** A bounded history that readers consume incrementally. */
export class Recent<T> {
  readonly #max: number;
  #items: T[] = [];
  /** Total items ever pushed. Readers use it as a cursor. */
  count = 0;

  constructor(max: number) {
    this.#max = max;
  }

  get last(): T | undefined {
    return this.#items.at(-1);
  }

  push(item: T): void {
    this.count++;
    this.#items.push(item);
    if (this.#items.length > this.#max) this.#items.shift();
  }

  /** Returns the retained items after the cursor. */
  since(count: number): readonly T[] {
    return count >= this.count ? [] : this.#items.slice(count - this.count);
  }
}
