import type { Prng } from '@flotilla/base';
import { type AnyMachine, type AssembledNode, assembleNode, RaftError } from '@flotilla/library/assemble';
import type { LogSink } from '@flotilla/ports';
import { MemoryLogStore, type MemoryWorld } from '@flotilla/storage';
import { type MemoryNetwork, RunLengthCompressor } from '@flotilla/transport';
import { entryFormats } from '@flotilla/wire';
import { WakingGate } from '../user/programs.ts';
import { SimLineageFile } from '../world/disk-copies/sim-lineage-file.ts';
import { GatedNetwork } from '../world/gated-network.ts';
import { NodeClock, NodeTimers } from '../world/node-clock.ts';
import type { ProcessGate } from '../world/process-gate.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { PlainDisk } from '../world/state-disks/plain-disk.ts';
import type { StateDisk } from '../world/state-disks/state-disk.ts';
import { drawTinyTables, TableDisk } from '../world/state-disks/table-disk.ts';
import { emptyMetadata, type StoreMetadata } from '../world/store-process.ts';

type Node = AssembledNode['node'];

export interface SimNodeOptions {
  /** These three are read at each start. */
  readonly machine: () => AnyMachine;
  readonly peers: () => Readonly<Record<string, string>>;
  readonly joins: () => boolean;
  /** Called after each event that may have settled a promise. */
  readonly wake: () => void;
  readonly sleep: (ms: number) => Promise<void>;
  readonly onSnapshotFailed: (reason: string) => void;
  readonly onStopped: (error: RaftError) => void;
}

interface Disk {
  log: MemoryLogStore;
  readonly state: StateDisk;
  readonly metadata: StoreMetadata;
  readonly lineage: SimLineageFile;
  hasJoined: boolean;
}

interface Process {
  readonly gate: ProcessGate;
  readonly network: MemoryNetwork;
  readonly node: Node;
  readonly hasPeers: boolean;
  /** Rejects each open call. */
  readonly calls: Set<(error: Error) => void>;
}

const FREE_BYTES = 1e12;
/** Small, so that a node that misses a few commands needs a snapshot. */
const TUNING = { logKeepBytes: 2_048, stateCommitEntries: 16 };
const FLUSH_MS = 200;
const WALL_OFFSET_MS_MAX = 200;
/** A caller that retries at once must not keep virtual time from passing. */
const REFUSAL_MS = 10;

export function addressOf(id: string): string {
  return `${id}:7500`;
}

/** A machine with a disk, and a process that runs one node of `flotilla/raft`. */
export class SimNode {
  readonly id: string;
  readonly #world: SimWorld;
  readonly #options: SimNodeOptions;
  readonly #random: Prng;
  readonly #clock: NodeClock;
  #disk: Disk;
  #process: Process | undefined;
  #starts = 0;
  #isRetired = false;

  constructor(world: SimWorld, id: string, options: SimNodeOptions) {
    this.id = id;
    this.#world = world;
    this.#options = options;
    const random = world.random.fork(`node ${id}`);
    this.#random = random;
    const wallMs = world.time.wallMs() + WALL_OFFSET_MS_MAX * random.unit();
    this.#clock = new NodeClock(world.time, { originMs: 1_000 * random.unit(), wallMs });
    this.#disk = this.#emptyDisk();
  }

  /** Undefined while the process is down. */
  get running(): Node | undefined {
    return this.#process?.node;
  }

  /** Whether the process was started as the only node. It must then restart before it can add one. */
  get lacksPeers(): boolean {
    return this.#process?.hasPeers === false;
  }

  get openCalls(): number {
    return this.#process?.calls.size ?? 0;
  }

  /** Whether the node has become a voter with its present disk, and has seen that membership change end. */
  hasJoined(): boolean {
    if (!this.#disk.hasJoined && this.running !== undefined) {
      const { role, change } = this.running.status();
      this.#disk.hasJoined = (role === 'leader' || role === 'follower') && change === undefined;
    }
    return this.#disk.hasJoined;
  }

  shiftClock(ms: number): void {
    this.#clock.stepWall(ms);
  }

  start(): void {
    if (this.#process !== undefined || this.#isRetired) return;
    const { id } = this;
    const world = this.#world;
    const { metadata, lineage, log: logStore, state } = this.#disk;
    const { incarnation, clusterId = '' } = metadata;
    const random = this.#random.fork(`run ${++this.#starts}`);
    const gate = new WakingGate(this.#options.wake);
    const timers = new NodeTimers(this.#clock, gate);
    const network = world.hub.network(id);
    const gated = new GatedNetwork(network, gate, (bytes) => world.events.mixFrame(this.#starts, bytes));
    const log = this.#log();
    const peers = this.#options.peers();
    const { node, start, accept } = assembleNode(
      {
        clock: this.#clock,
        timers,
        random,
        hasher: world.hasher,
        compressor: new RunLengthCompressor(),
        network: gated,
        logStore,
        stateStore: state.open({ timers, gate, log, storageFormat: () => entryFormats.max }),
        disk: { freeBytes: () => FREE_BYTES, totalBytes: () => FREE_BYTES },
        log,
        incarnation,
        clusterId,
        lineage: lineage.open(logStore, timers, () => false),
        addressBook: metadata.addressBook,
        onAddressBook: (entries) => {
          metadata.addressBook = entries;
        },
        storeClusterId: (formed, done) => {
          metadata.clusterId = formed;
          timers.set(1, () => done());
        },
        release: async () => {},
      },
      { id, peers, join: this.#options.joins(), machine: this.#options.machine(), tuning: TUNING },
    );
    node.closed.catch(this.#options.onStopped);
    this.#process = { gate, network, node, hasPeers: Object.keys(peers).length > 1, calls: new Set() };
    gated.listen(addressOf(id), accept, (result) => {
      if ('failure' in result) throw result.failure;
    });
    start();
  }

  /** Makes a call in the process. It waits while the process is paused, and rejects if the process dies. */
  async call<T>(begin: (node: Node) => Promise<T>): Promise<T> {
    try {
      if (this.#process === undefined) throw this.#down('not-applied');
      const { gate, node, calls } = this.#process;
      return await new Promise<T>((resolve, reject) => {
        calls.add(reject);
        gate.enter(
          () =>
            void begin(node)
              .then(resolve, reject)
              .finally(() => calls.delete(reject)),
        );
      });
    } catch (error) {
      await this.#options.sleep(REFUSAL_MS);
      throw error;
    }
  }

  kill(): void {
    if (!this.#end(false)) return;
    this.#disk.log = this.#disk.log.crash();
    this.#disk.state.crash();
    this.#disk.state.resume();
  }

  powerCut(): void {
    if (!this.#end(true)) return;
    this.#disk.log = this.#disk.log.powerCut((pending) => this.#random.below(pending + 1));
    this.#disk.state.powerCut();
    this.#disk.state.resume();
  }

  /** Stops the node, also for the faults that would start it later. */
  retire(): void {
    this.#isRetired = true;
    this.kill();
  }

  /** Restarts the node with an empty disk. */
  rebuild(): void {
    this.powerCut();
    this.#disk = this.#emptyDisk();
    this.start();
  }

  /** The disk stops too, because its completions do not pass the gate. */
  pause(): void {
    if (this.#process === undefined) return;
    this.#process.gate.pause();
    for (const part of [this.#disk.log, this.#disk.state]) part.stall();
  }

  resume(): void {
    if (this.#process?.gate.isPaused !== true) return;
    for (const part of [this.#disk.log, this.#disk.state]) part.resume();
    this.#process.gate.resume();
  }

  #end(silently: boolean): boolean {
    if (this.#process === undefined) return false;
    // Only a running node can tell, so the disk records the answer now.
    this.hasJoined();
    const { gate, network, calls } = this.#process;
    this.#process = undefined;
    gate.die();
    network.stop({ silently });
    for (const reject of calls) reject(this.#down('unknown'));
    this.#options.wake();
    return true;
  }

  #down(outcome: RaftError['outcome']): RaftError {
    return new RaftError('FLOTILLA_CLOSED', `node ${this.id} is down: use another node`, { outcome });
  }

  /** The world's log throws at an error, which the node would catch. `onStopped` reports a stop instead. */
  #log(): LogSink {
    const sink = this.#world.log(this.id);
    return {
      log: (level, event, fields) => {
        sink.log(level === 'error' ? 'warn' : level, event, fields);
        if (event === 'memory-snapshot-failed') this.#options.onSnapshotFailed(String(fields.reason));
      },
    };
  }

  #emptyDisk(): Disk {
    const random = this.#random;
    const device: MemoryWorld = { timers: this.#world.time, delayMs: () => 0.2 + 2 * random.unit() };
    const incarnation = Uint8Array.from({ length: 8 }, () => random.below(256)).toHex();
    // The plain disk detects a borrowed value that is kept, and the tables run the production engine.
    const state = random.chance(0.5)
      ? new PlainDisk(device, random)
      : new TableDisk(device, random, { ...drawTinyTables(random), failureRate: 0, paceMs: FLUSH_MS });
    return {
      log: new MemoryLogStore(device),
      state,
      metadata: emptyMetadata(incarnation),
      lineage: new SimLineageFile(),
      hasJoined: false,
    };
  }
}
