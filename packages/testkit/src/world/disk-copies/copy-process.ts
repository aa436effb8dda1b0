import type { LogSink } from '@flotilla/ports';
import type { MemoryLogStore } from '@flotilla/storage';
import { StoreNode, type StoreOptions } from '@flotilla/store';
import { MsgpackControlCodec, PeerMesh, RunLengthCompressor } from '@flotilla/transport';
import { type AddressEntry, entryFormats, type Lineage } from '@flotilla/wire';
import { NodeClock, NodeTimers } from '../node-clock.ts';
import { ProcessGate } from '../process-gate.ts';
import type { SimWorld } from '../sim-world.ts';
import type { StateDisk } from '../state-disks/state-disk.ts';
import { SimLineageFile } from './sim-lineage-file.ts';

/** An atomic snapshot of everything durable on a store's disk. It can be started once. */
export interface DiskImage {
  readonly settings: Pick<StoreOptions, 'storeId' | 'incarnation' | 'clusterId' | 'shardCount'>;
  readonly addressBook: readonly AddressEntry[];
  readonly lineage: Lineage | undefined;
  readonly storageFormat: number;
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
  const { storeId, incarnation, clusterId = '' } = image.settings;
  const { hasher } = world;
  const address = addressOf(machine);
  const random = world.random.fork(`copy on ${machine} at ${world.time.monoMs()}`);
  const gate = new ProcessGate();
  const clock = new NodeClock(world.time);
  const timers = new NodeTimers(clock, gate);
  const network = world.hub.network(machine);
  const sink = world.log(`copy of ${storeId}`);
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
  const mesh = new PeerMesh({
    identity: { storeId, incarnation },
    address,
    clusterId,
    formats: [image.storageFormat, entryFormats.max],
    seeds: seedMachines.map(addressOf),
    addressBook: image.addressBook,
    lineage: new SimLineageFile(image.lineage).open(image.log, timers, () => false),
    onTwin: kill,
    network,
    timers,
    clock,
    random: random.fork('fabric'),
    hasher,
    compressor: new RunLengthCompressor(),
    log,
  });
  const node = new StoreNode(
    {
      clock,
      timers,
      random: random.fork('store'),
      hasher,
      logStore: image.log,
      stateStore: image.state.open({ timers, gate, log }),
      links: mesh,
      disk: { freeBytes: () => DISK_BYTES, vacantBytes: () => DISK_BYTES, totalBytes: () => DISK_BYTES },
      log,
      codec: new MsgpackControlCodec(),
    },
    {
      ...image.settings,
      address,
      addressVersion: mesh.addressBook().find((entry) => entry.storeId === storeId)?.version ?? 0,
      zone: '',
      version: '1.0.0',
      bootstrap: undefined,
      onClusterId: (joined, done) => {
        mesh.setClusterId(joined);
        done();
      },
      onFatal: kill,
    },
  );
  node.start();
  network.listen(
    address,
    (socket, path) => (path === '/peer' ? mesh.acceptPeer(socket) : node.acceptClient(socket)),
    (result) => {
      if ('failure' in result) throw result.failure;
      mesh.start();
    },
  );
  return kill;
}

function addressOf(machine: string): string {
  return `${machine}:7400`;
}
