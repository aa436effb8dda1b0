import { Prng, type StoreId, VirtualTime, Xxh64 } from '@flotilla/base';
import type { Lane, LogFields, LogLevel, PeerHandler, PeerIdentity } from '@flotilla/ports';
import {
  type MemoryNetwork,
  MemoryNetworkHub,
  PeerMesh,
  type PeerMeshOptions,
  RunLengthCompressor,
} from '@flotilla/transport';
import type { AddressEntry } from '@flotilla/wire';

/** Records the events that the peer mesh delivers to a host, in order. */
export class RecordingHost implements PeerHandler {
  readonly heard: string[] = [];
  readonly frames: {
    readonly from: StoreId;
    readonly lane: Lane;
    readonly kind: number;
    readonly text: string;
  }[] = [];
  readonly up: Map<StoreId, PeerIdentity> = new Map();
  readonly bulkDowns: StoreId[] = [];

  onUp(peer: PeerIdentity): void {
    this.heard.push(`up ${peer.storeId}`);
    this.up.set(peer.storeId, peer);
  }

  onDown(storeId: StoreId): void {
    this.heard.push(`down ${storeId}`);
    this.up.delete(storeId);
  }

  onBulkDown(storeId: StoreId): void {
    this.bulkDowns.push(storeId);
  }

  onFrame(from: StoreId, lane: Lane, kind: number, body: Uint8Array): void {
    this.frames.push({ from, lane, kind, text: new TextDecoder().decode(body) });
  }
}

/** A test store: its peer mesh, and the events and log lines that the mesh produced. */
export class LabStore {
  readonly fabric: PeerMesh;
  readonly network: MemoryNetwork;
  readonly host: RecordingHost = new RecordingHost();
  readonly log: { readonly level: LogLevel; readonly event: string; readonly fields: LogFields }[] = [];
  book: readonly AddressEntry[];
  readonly address: string;

  constructor(lab: MeshLab, storeId: StoreId, changes: Partial<PeerMeshOptions>, machine: string) {
    this.address = changes.address ?? `${storeId}:7401`;
    this.network = lab.hub.network(machine);
    this.book = changes.addressBook ?? [];
    this.fabric = new PeerMesh({
      identity: { storeId, incarnation: `${storeId}-life-1` },
      address: this.address,
      clusterId: 'c1',
      formats: [1, 1],
      network: this.network,
      timers: lab.time,
      clock: lab.time,
      random: lab.random.fork(`${storeId} ${++lab.lives}`),
      hasher: new Xxh64(),
      compressor: new RunLengthCompressor(),
      log: { log: (level, event, fields) => this.log.push({ level, event, fields }) },
      onAddressBook: (entries) => {
        this.book = entries;
      },
      ...changes,
    });
    this.fabric.bind(this.host);
    this.network.listen(
      this.address,
      (socket, path) => (path === '/peer' ? this.fabric.acceptPeer(socket) : undefined),
      (result) => {
        if ('failure' in result) throw result.failure;
        this.fabric.start();
      },
    );
  }

  events(event: string): readonly LogFields[] {
    return this.log.filter((line) => line.event === event).map((line) => line.fields);
  }

  /** Simulates kill -9, or a power loss if `silently` is set. */
  kill(how: { readonly silently?: boolean } = {}): void {
    this.network.stop(how);
    this.fabric.stop();
  }
}

/** Stores on one virtual time and one memory network. */
export class MeshLab {
  readonly time: VirtualTime = new VirtualTime();
  readonly random: Prng;
  /** The number of process starts across all stores. */
  lives = 0;
  readonly hub: MemoryNetworkHub;

  constructor(seed = 1) {
    this.random = new Prng(seed);
    this.hub = new MemoryNetworkHub({ timers: this.time, policy: { route: () => 1 } });
  }

  /** Starts a store, replacing any process on that machine. */
  store(storeId: StoreId, changes: Partial<PeerMeshOptions> = {}, machine: string = storeId): LabStore {
    return new LabStore(this, storeId, changes, machine);
  }

  /** Starts stores that have each other's addresses and connect to each other. */
  cluster(...storeIds: readonly StoreId[]): readonly LabStore[] {
    const addressBook = storeIds.map((storeId) => ({
      storeId,
      incarnation: `${storeId}-life-1`,
      address: `${storeId}:7401`,
      version: 1,
    }));
    const stores = storeIds.map((storeId) => this.store(storeId, { addressBook }));
    for (const store of stores) store.fabric.want(storeIds);
    return stores;
  }

  /** Advances time until the condition holds. Returns the elapsed milliseconds. */
  until(condition: () => boolean, withinMs = 60_000): number {
    const begin = this.time.monoMs();
    while (!condition()) {
      const due = this.time.nextDueMs();
      if (due === undefined || due > begin + withinMs) throw new Error(`not within ${withinMs} ms`);
      this.time.runNext();
    }
    return this.time.monoMs() - begin;
  }
}

export const text = (bytes: string): Uint8Array => new TextEncoder().encode(bytes);
