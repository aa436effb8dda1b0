import { tablesOf, type Version } from './version.ts';

interface Pin {
  readonly version: Version;
  readonly evict: () => void;
}

/** The versions that open snapshots read, whose files must stay. */
export class Pins {
  readonly #pins = new Set<Pin>();

  get versions(): Version[] {
    return [...this.#pins].map(({ version }) => version);
  }

  /** Returns the function that removes the pin. `evict` must call it. */
  add(version: Version, evict: () => void): () => void {
    const pin = { version, evict };
    this.#pins.add(pin);
    return () => void this.#pins.delete(pin);
  }

  /** Evicts each pin that keeps more than `bytesMax` of tables that `current` does not name. */
  limit(current: Version, bytesMax: number): void {
    if (this.#pins.size === 0) return;
    const live = tablesOf([current]);
    for (const { version, evict } of this.#pins) {
      const replaced = [...tablesOf([version]).values()].filter(({ number }) => !live.has(number));
      if (replaced.reduce((sum, { bytes }) => sum + bytes, 0) > bytesMax) evict();
    }
  }
}
