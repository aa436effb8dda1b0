import { FaultInjector } from '../fault-injector.ts';
import type { SimCluster } from '../sim-cluster.ts';
import { EventKind } from '../world/event-log.ts';
import { describeFault } from '../world/fault-text.ts';
import { makeSchedule } from '../world/faults.ts';

/** Faults that applications must tolerate. Loss of durable data is covered by the store tests instead. */
export const stormKinds = [
  'crash',
  'power-cut',
  'black-out',
  'pause',
  'partition',
  'one-way',
  'slow',
  'reset',
  'half-open',
  'lossy',
  'disk',
  'stall',
  'leader-crash',
  'leader-pause',
  'leader-cut',
  'leader-drop',
] as const;

export type StormKind = (typeof stormKinds)[number];

/** Schedules random faults for the next `durationMs`. The caller must heal the cluster afterward. */
export function planStorm(
  cluster: SimCluster,
  number: number,
  durationMs: number,
  kinds: readonly StormKind[],
): void {
  const { world, stores, clients, options } = cluster;
  const hand = new FaultInjector(cluster);
  const schedule = makeSchedule(world.random.fork(`storm ${number}`), {
    stores: stores.map((store) => store.id),
    clients: clients.map((client) => client.id),
    groups: options.groups,
    durationMs,
    kinds,
  });
  for (const action of schedule) {
    // Healing ends any fault that would last longer.
    if (action.atMs >= durationMs) continue;
    world.time.set(action.atMs, () => {
      world.events.mixText(EventKind.fault, action.kind);
      if (hand.apply(action)) world.events.tell(`fault: ${describeFault(action)}`);
    });
  }
}
