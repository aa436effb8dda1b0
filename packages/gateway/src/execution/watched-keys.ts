/** One connection's watch of a key. */
export interface KeyWatch extends Disposable {
  /** Whether a commit of this gateway has changed the key since the watch began. */
  readonly hasChanged: () => boolean;
}

/**
 * Counts this gateway's commits to the keys that its connections watch. An absent key has no version, so the stores cannot
 * tell that it has existed in between.
 */
export class WatchedKeys {
  readonly #keys = new Map<string, { watches: number; commits: number }>();

  watch(key: string): KeyWatch {
    const counts = this.#keys.getOrInsert(key, { watches: 0, commits: 0 });
    const { commits } = counts;
    counts.watches++;
    return {
      hasChanged: () => counts.commits !== commits,
      [Symbol.dispose]: () => {
        if (--counts.watches === 0) this.#keys.delete(key);
      },
    };
  }

  committed(entries: ReadonlyMap<string, { readonly isChanged: boolean }>): void {
    if (this.#keys.size === 0) return;
    for (const [key, { isChanged }] of entries) {
      const counts = this.#keys.get(key);
      if (isChanged && counts !== undefined) counts.commits++;
    }
  }
}
