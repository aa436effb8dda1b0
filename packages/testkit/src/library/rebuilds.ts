import type { Prng } from '@flotilla/base';
import type { SimNode } from './sim-node.ts';
import { chooseVictim, type StormTarget } from './storm.ts';

const POLL_MS = 50;
const FIRST_MS_MAX = 5_000;
const GAP_MS = 10_000;
/** Two nodes lose their majority with one disk. */
const NODES_MIN = 3;

/**
 * Wipes disks during storms, and keeps a majority intact. A program cannot know when that happens, so its own wipes and
 * membership changes wait for the storm's rebuild, and the storm waits for them.
 */
export class Rebuilds {
  /** The nodes whose addition or removal has begun, and is not known to have ended. */
  readonly changing: Set<string> = new Set();
  readonly #target: StormTarget;
  /** The node that is being rebuilt, followed by those that the program has asked to wipe meanwhile. */
  readonly #queue: SimNode[] = [];

  constructor(target: StormTarget) {
    this.#target = target;
  }

  /** The node for which the program's wipes and membership changes must wait. */
  get current(): SimNode | undefined {
    return this.#queue[0];
  }

  plan(random: Prng, durationMs: number): void {
    const { time } = this.#target.world;
    const endMs = time.monoMs() + durationMs;
    const attempt = (): void => {
      if (time.monoMs() >= endMs) return;
      const isSafe = this.#isSafe();
      if (isSafe) {
        this.#queue.push(chooseVictim(this.#target, random));
        this.#beginNext();
      }
      time.set(isSafe ? GAP_MS + random.below(GAP_MS) : POLL_MS, attempt);
    };
    time.set(random.below(Math.min(durationMs, FIRST_MS_MAX)), attempt);
  }

  /** Wipes a node for the program. */
  wipe(node: SimNode): void {
    if (this.current === undefined) node.rebuild();
    else this.#queue.push(node);
  }

  #isSafe(): boolean {
    const nodes = this.#target.nodes();
    const isIdle = this.current === undefined && this.changing.size === 0;
    return isIdle && nodes.length >= NODES_MIN && nodes.every((node) => node.hasJoined());
  }

  #beginNext(): void {
    const { time, events } = this.#target.world;
    const node = this.current;
    if (node === undefined) return;
    events.tell(`fault: ${node.id} is rebuilt from an empty disk`);
    node.rebuild();
    const poll = (): void => {
      if (node.hasJoined()) {
        this.#queue.shift();
        this.#beginNext();
      } else time.set(POLL_MS, poll);
    };
    poll();
  }
}
