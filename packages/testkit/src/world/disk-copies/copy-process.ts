import type { LogSink } from '@flotilla/ports';
import type { MemoryLogStore } from '@flotilla/storage';
import type { StoreOptions } from '@flotilla/store';
import { MsgpackControlCodec } from '@flotilla/transport';
import type { Lineage } from '@flotilla/wire';
import { NodeClock, NodeTimers } from '../node-clock.ts';
import { ProcessGate } from '../process-gate.ts';
import type { SimWorld } from '../sim-world.ts';
import type { StateDisk } from '../state-disks/state-disk.ts';
import { type StoreMetadata, StoreProcess } from '../store-process.ts';
import { SimLineageFile } from './sim-lineage-file.ts';

/** An atomic snapshot of everything durable on a store's disk. It can be started once. */
export interface DiskImage {
  readonly settings: Pick<StoreOptions, 'storeId' | 'shardCount'>;
  readonly metadata: StoreMetadata;
  readonly lineage: Lineage | undefined;
  readonly log: MemoryLogStore;
  readonly state: StateDisk;
}

const DISK_BYTES = 1e12;

/**
 * Runs a store on an image, and returns the function that kills it. The checkers do not observe it, because
 * it violates durability by construction. They verify that the cluster and its clients are unaffected.
 */
export function startCopy(
  world: SimWorld,
  image: DiskImage,
  machine: string,
  seedMachines: readonly string[],
): () => void {
  const random = world.random.fork(`copy on ${machine} at ${world.time.monoMs()}`);
  const gate = new ProcessGate();
  const clock = new NodeClock(world.time);
  const timers = new NodeTimers(clock, gate);
  const network = world.hub.network(machine);
  const sink = world.log(`copy of ${image.settings.storeId}`);
  const log: LogSink = {
    log: (level, event, fields) => sink.log(level === 'error' ? 'warn' : level, event, fields),
  };
  const kill = (): void => {
    if (gate.isDead) return;
    gate.die();
    network.stop();
    image.log.stall();
    image.state.stall();
  };
  const lineage = new SimLineageFile(image.lineage).open(image.log, timers, () => false);
  new StoreProcess({
    metadata: image.metadata,
    network,
    mesh: { seeds: seedMachines.map(addressOf), lineage, onTwin: kill, random: random.fork('fabric') },
    raiseFormatMs: () => 0,
    ports: {
      clock,
      timers,
      random: random.fork('store'),
      hasher: world.hasher,
      logStore: image.log,
      stateStore: image.state.open({ timers, gate, log, storageFormat: () => image.metadata.storageFormat }),
      disk: { freeBytes: () => DISK_BYTES, totalBytes: () => DISK_BYTES },
      log,
      codec: new MsgpackControlCodec(),
    },
    options: {
      ...image.settings,
      address: addressOf(machine),
      version: '1.0.0',
      bootstrap: undefined,
      onFatal: kill,
    },
  }).start();
  return kill;
}

function addressOf(machine: string): string {
  return `${machine}:7400`;
}
