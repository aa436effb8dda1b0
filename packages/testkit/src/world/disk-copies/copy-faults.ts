import type { TimerId } from '@flotilla/ports';
import type { SimStore } from '../sim-store.ts';
import type { SimWorld } from '../sim-world.ts';
import { type DiskImage, startCopy } from './copy-process.ts';

const POLL_MS = 100;

/**
 * Runs stores on copies of their disks. A copy starts once every other store has durably recorded a later position of
 * the original, which is the condition under which detection is guaranteed. One fault runs at a time, because copies
 * accept each other.
 */
export class CopyFaults {
  readonly #world: SimWorld;
  readonly #stores: readonly SimStore[];
  #timer: TimerId | undefined;
  #undo: (() => void)[] = [];

  constructor(world: SimWorld, stores: readonly SimStore[]) {
    this.#world = world;
    this.#stores = stores;
  }

  /** The store loses power, runs on an older image for a while, and then gets its current disk back. */
  rollBack(store: SimStore, forMs: number, onStrike: () => void): boolean {
    if (this.#timer !== undefined) return false;
    const image = store.takeImage();
    this.#whenDetectable([image], forMs, () => {
      this.#world.events.tell(`${store.id} starts on the older copy of its disk`);
      store.powerCut();
      this.#undo = [startCopy(this.#world, image, store.id, []), () => store.start()];
      onStrike();
    });
    return true;
  }

  /** Images of a majority of the stores run on other machines for a while, with each other as seeds. */
  clone(choice: number, forMs: number, onStrike: () => void): boolean {
    if (this.#timer !== undefined) return false;
    const count = this.#stores.length;
    const images = this.#stores
      .filter((_, at) => (at + choice) % count <= count / 2)
      .map((store) => store.takeImage());
    const machines = images.map(cloneMachine);
    this.#whenDetectable(images, forMs, () => {
      this.#world.events.tell(`clones start on ${machines.join(', ')}`);
      this.#undo = images.map((image) => startCopy(this.#world, image, cloneMachine(image), machines));
      onStrike();
    });
    return true;
  }

  /** Ends the current fault, whether its copies have started or not. */
  end(): void {
    if (this.#timer !== undefined) this.#world.time.clear(this.#timer);
    this.#timer = undefined;
    for (const undo of this.#undo.splice(0)) undo();
  }

  #whenDetectable(images: readonly DiskImage[], forMs: number, strike: () => void): void {
    const { time } = this.#world;
    if (images.every((image) => this.#isDetectable(image))) {
      strike();
      this.#timer = time.set(forMs, () => this.end());
    } else {
      this.#timer = time.set(POLL_MS, () => this.#whenDetectable(images, forMs, strike));
    }
  }

  #isDetectable({ settings, metadata, log }: DiskImage): boolean {
    return this.#stores.every(({ id, lineage }) => {
      const peer = lineage?.peers.find(({ incarnation }) => incarnation === metadata.incarnation);
      return id === settings.storeId || (peer?.recorded?.sequence ?? 0) > log.durableCommits;
    });
  }
}

function cloneMachine({ settings }: DiskImage): string {
  return `${settings.storeId}-clone`;
}
