import type { Prng } from '@flotilla/base';
import { partitionOf } from '../user/arguments.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { SimNode } from './sim-node.ts';

export interface StormTarget {
  readonly world: SimWorld;
  nodes(): readonly SimNode[];
  leader(): SimNode | undefined;
}

interface Scene {
  readonly world: SimWorld;
  /** Unique to this fault. */
  readonly name: string;
  readonly victim: SimNode;
  readonly others: readonly SimNode[];
  readonly random: Prng;
}

/** Begins a fault, and returns the function that ends it. */
type Fault = (scene: Scene) => () => void;

function cut({ world, name }: Scene, directions: readonly string[]): () => void {
  world.links.cut(name, directions);
  return () => {
    world.links.heal(name);
    world.hub.release();
  };
}

const faults: Readonly<Record<string, Fault>> = {
  'is killed': ({ victim }) => {
    victim.kill();
    return () => victim.start();
  },
  'loses power': ({ victim }) => {
    victim.powerCut();
    return () => victim.start();
  },
  'and all others lose power': ({ victim, others }) => {
    for (const node of [victim, ...others]) node.powerCut();
    return () => {
      for (const node of [victim, ...others]) node.start();
    };
  },
  'is paused': ({ victim }) => {
    victim.pause();
    return () => victim.resume();
  },
  'is isolated': (scene) =>
    cut(scene, partitionOf([[scene.victim.id], scene.others.map(({ id }) => id)], []).directions),
  'loses some directions of its links': (scene) => {
    const { victim, others, random } = scene;
    const directions = others.flatMap(({ id }) => [`${victim.id}>${id}`, `${id}>${victim.id}`]);
    return cut(
      scene,
      directions.filter(() => random.chance(0.5)),
    );
  },
  'has its connections reset': ({ world, victim, others }) => {
    for (const { id } of others) world.links.tear(victim.id, id);
    return () => {};
  },
};

const GAP_MS_MAX = 1_500;
/** Longer than an election timeout, and than a gap, so that faults overlap. */
const FAULT_MS_MAX = 3_000;

/** Returns the leader half of the time, and otherwise any node. */
export function chooseVictim(target: StormTarget, random: Prng): SimNode {
  const nodes = target.nodes();
  return (random.chance(0.5) ? target.leader() : undefined) ?? (nodes[random.below(nodes.length)] as SimNode);
}

/** Schedules random faults. The caller must end them all after `durationMs`. */
export function planFaults(target: StormTarget, number: number, durationMs: number): void {
  const { world } = target;
  const random = world.random.fork(`storm ${number}`);
  const kinds = Object.entries(faults);
  for (
    let atMs = random.below(Math.min(durationMs, GAP_MS_MAX));
    atMs < durationMs;
    atMs += 1 + random.below(GAP_MS_MAX)
  ) {
    const [words, begin] = kinds[random.below(kinds.length)] as [string, Fault];
    const name = `storm ${number} at ${atMs}`;
    const lastsMs = random.below(FAULT_MS_MAX);
    const endsInTime = atMs + lastsMs < durationMs;
    world.time.set(atMs, () => {
      const nodes = target.nodes();
      const victim = chooseVictim(target, random);
      world.events.tell(`fault: ${victim.id} ${words}, for ${lastsMs} ms`);
      const end = begin({ world, name, victim, others: nodes.filter((node) => node !== victim), random });
      if (endsInTime) world.time.set(lastsMs, end);
    });
  }
}
