import { type Entry, EntryKind, type Prng } from '@flotilla/base';
import type { HostTuning, Replica } from '@flotilla/host';
import type { LogStore, StateView } from '@flotilla/ports';
import { MemoryLogStore, type MemoryWorld } from '@flotilla/storage';
import type { IntegrityTuning, MoveTuning, StoreNode, TierTuning } from '@flotilla/store';
import { type MemoryNetwork, MsgpackControlCodec, RunLengthCompressor } from '@flotilla/transport';
import type { Lineage } from '@flotilla/wire';
import type { ShardLayout } from '@flotilla/wire/internal/shard-map';
import { CheckFailure } from '../checkers/failure.ts';
import type { DiskSabotage } from '../sabotage.ts';
import { type StubChange, StubChanges } from '../tiering/stub-changes.ts';
import type { DiskImage } from './disk-copies/copy-process.ts';
import { SimLineageFile } from './disk-copies/sim-lineage-file.ts';
import { DiskLosses } from './disk-losses.ts';
import { EventKind } from './event-log.ts';
import { GatedNetwork } from './gated-network.ts';
import { gatedObjectStore } from './gated-object-store.ts';
import { NodeClock, NodeTimers } from './node-clock.ts';
import { ObservedLinks } from './observed-links.ts';
import { ObservedLogStore } from './observed-log-store.ts';
import { ObservedStateStore } from './observed-state-store.ts';
import { ProcessGate } from './process-gate.ts';
import { type RecordChange, RecordChanges } from './record-changes.ts';
import { SimProcessor } from './sim-processor.ts';
import type { SimWorld } from './sim-world.ts';
import { PlainDisk } from './state-disks/plain-disk.ts';
import type { IoErrors, StateDisk } from './state-disks/state-disk.ts';
import { drawTinyTables, TableDisk } from './state-disks/table-disk.ts';
import { emptyMetadata, RANGE_CACHE, type StoreMetadata, StoreProcess } from './store-process.ts';
import { StoreWatch } from './store-watch.ts';

/** Latency of a disk, which holds both the log store and the state store. */
export interface DiskQuality {
  readonly syncMs: number;
  readonly jitterMs: number;
  readonly tailProbability: number;
  readonly tailMs: number;
}

export interface SimStoreOptions {
  readonly bootstrap: readonly string[] | undefined;
  readonly seeds: readonly string[];
  readonly zone?: string | undefined;
  readonly node?: string | undefined;
  readonly shardCount: number;
  readonly layout?: ShardLayout | undefined;
  readonly tuning: Partial<HostTuning>;
  /** Chunk size for shard moves. */
  readonly pieceBytes: number;
  readonly moveTuning: Partial<MoveTuning>;
  /** Defaults to frequent checks. */
  readonly integrityTuning?: Partial<IntegrityTuning> | undefined;
  readonly tierTuning?: Partial<TierTuning> | undefined;
  readonly disk: DiskQuality;
  /** The flush interval of the production state engine. If undefined, every commit goes to a plain map. */
  readonly checkpointMs?: number | undefined;
  /** Runs the engine at tiny sizes from the seed, and lets some of its writes fail. Default: the sizes of production. */
  readonly hasTinyTables?: boolean | undefined;
  /** Compares each cached scan with the stored records, which takes the store as long as an uncached scan. Default: true. */
  readonly verifiesCache?: boolean | undefined;
  readonly clockRate: number;
  readonly wallOffsetMs: number;
  readonly sabotage?: DiskSabotage | undefined;
  /** Called after each entry is applied, with what it wrote. `records` is empty unless the world has listeners. */
  readonly onApplied: (
    store: SimStore,
    replica: Replica,
    entry: Entry,
    records: readonly RecordChange[],
    stubs: readonly StubChange[],
  ) => void;
}

/** One run of the store process. */
interface ProcessRun {
  readonly gate: ProcessGate;
  readonly network: MemoryNetwork;
  readonly node: StoreNode;
  readonly state: StateView;
  /** Fails the next read from the log store or the state store. */
  readonly failNextRead: () => void;
}

const DEFAULT_FREE_BYTES = 1e12;
const SUPERVISOR_MS = 200;

/**
 * A machine with a disk and a store process. A crash kills only the process; a power cut can also lose
 * unsynced writes.
 */
export class SimStore {
  readonly id: string;
  readonly address: string;
  /** Added to every sync while it is set. */
  diskDelayMs = 0;
  /** Free disk space. At 0, every commit fails. */
  freeBytes: number = DEFAULT_FREE_BYTES;
  /** If true, the process is restarted after it exits on its own. */
  isSupervised = false;
  crashes = 0;
  powerCuts = 0;
  readonly #world: SimWorld;
  readonly #options: SimStoreOptions;
  readonly #random: Prng;
  readonly #diskRandom: Prng;
  readonly #tableRandom: Prng;
  readonly losses: DiskLosses = new DiskLosses();
  readonly #incarnations: Prng;
  #metadata: StoreMetadata;
  readonly #disk: MemoryWorld;
  #clock: NodeClock;
  #log: MemoryLogStore;
  #state: StateDisk;
  #lineageFile = new SimLineageFile();
  #process: ProcessRun | undefined;
  #starts = 0;
  #stalled = false;
  #hasIoErrors = false;
  #copy: StateDisk | undefined;

  constructor(world: SimWorld, id: string, options: SimStoreOptions) {
    this.#world = world;
    this.id = id;
    this.address = `${id}:7400`;
    this.#options = options;
    this.#random = world.random.fork(`store ${id}`);
    this.#diskRandom = this.#random.fork('disk');
    this.#tableRandom = this.#random.fork('tables');
    this.#incarnations = this.#random.fork('incarnation');
    this.#metadata = emptyMetadata(this.#newIncarnation());
    this.#clock = this.#bootClock(world.time.wallMs() + options.wallOffsetMs);
    this.#disk = {
      timers: world.time,
      delayMs: () => this.#syncMs(),
      isFull: () => this.freeBytes === 0,
      failpoints: world.failpoints.of(`disk ${id}`),
    };
    this.#log = new MemoryLogStore(this.#disk);
    this.#state = this.#emptyState();
  }

  get isRunning(): boolean {
    return this.#process !== undefined;
  }

  get isPaused(): boolean {
    return this.#process?.gate.isPaused === true;
  }

  get clock(): NodeClock {
    return this.#clock;
  }

  /** The currently applied state, ignoring injected corruption. */
  get state(): StateView {
    return this.#process?.state ?? this.#state.raw;
  }

  get stateDisk(): Pick<StateDisk, 'leftovers'> {
    return this.#state;
  }

  get incarnation(): string {
    return this.#metadata.incarnation;
  }

  get storageFormat(): number {
    return this.#metadata.storageFormat;
  }

  /** The Raft logs on disk. */
  get log(): LogStore {
    return this.#log;
  }

  /** The lineage on disk. */
  get lineage(): Lineage | undefined {
    return this.#lineageFile.content;
  }

  /** The running store; undefined while its process is down. */
  get node(): StoreNode | undefined {
    return this.#process?.node;
  }

  start(): void {
    if (this.#process !== undefined) return;
    const world = this.#world;
    const run = ++this.#starts;
    const random = this.#random.fork(`life ${run}`);
    const gate = new ProcessGate();
    const timers = new NodeTimers(this.#clock, gate);
    const network = world.hub.network(this.id);
    const processor = new SimProcessor(this.#clock, gate, world);
    const gated = new GatedNetwork(network, gate, (bytes) => {
      world.events.mixFrame(this.#starts, bytes);
      processor.charge('frame');
      processor.charge('byte', bytes.length);
    });
    const log = this.losses.tolerant(world.log(this.id), this.#log);
    const failpoints = world.failpoints.of(`${this.id} ${run}`);
    const watch = new StoreWatch(world.checker, world.contents, this.id, this.losses);
    watch.opens(this.#log);
    const lineage = this.#lineageFile.open(this.#log, timers, () => this.freeBytes === 0);
    const { sabotage } = this.#options;
    const logStore = new ObservedLogStore(
      this.#log,
      watch,
      gate,
      sabotage === 'disk-lies' ? timers : undefined,
    );
    const state = this.#state.open({ timers, gate, log, storageFormat: () => this.storageFormat });
    const changes = world.recordListeners.length === 0 ? undefined : new RecordChanges();
    const stubs = new StubChanges(world.objects.uploads);
    const stateStore = new ObservedStateStore(state, watch, gate, processor, stubs, changes);
    const started = new StoreProcess({
      metadata: this.#metadata,
      network: gated,
      mesh: {
        seeds: this.#options.seeds.filter((seed) => seed !== this.address),
        lineage,
        // A copy of a disk must never stop the original.
        onTwin: (reason) => {
          throw new Error(reason);
        },
        random: random.fork('fabric'),
      },
      observeLinks: (inner) =>
        new ObservedLinks({
          inner,
          watch,
          faults: world.frames,
          moveFaults: world.moveFrames,
          deaf: world.deaf,
          random: random.fork('frames'),
          timers: world.time,
        }),
      raiseFormatMs: () => this.#syncMs(),
      ports: {
        clock: this.#clock,
        timers,
        random: random.fork('store'),
        hasher: world.hasher,
        logStore,
        stateStore,
        // Only for the scheduling of merges. Injected failures would otherwise appear in the status.
        stateCompactor: {
          usage: () => ({ fileBytes: 0, freeBytes: 0, roomBytes: 0 }),
          compact: (_onProgress, done) => done(undefined),
          setScheduler: (scheduler) => state.compactor?.setScheduler?.(scheduler),
        },
        disk: {
          freeBytes: () => this.freeBytes,
          totalBytes: () => 2 * DEFAULT_FREE_BYTES,
        },
        log,
        failpoints,
        codec: new MsgpackControlCodec(),
        compressor: new RunLengthCompressor(),
        openObjectStore: () => gatedObjectStore(world.objects.of(this.id), gate),
      },
      options: {
        busyMs: () => this.#clock.workedMs,
        storeId: this.id,
        address: this.address,
        zone: this.#options.zone,
        node: this.#options.node,
        region: world.links.regions?.regionOf(this.id),
        version: '1.0.0',
        bootstrap: this.#options.bootstrap,
        shardCount: this.#options.shardCount,
        layout: this.#options.layout,
        // Replicas are compared at the indexes where all of them commit, and a simulated group has few entries.
        tuning: { stateCommitEntries: 64, ...this.#options.tuning },
        pieceBytes: this.#options.pieceBytes,
        moveTuning: this.#options.moveTuning,
        tierTuning: this.#options.tierTuning ?? {},
        // Frequent checks in small slices, so that they overlap with faults and a false finding fails the seed.
        integrityTuning: this.#options.integrityTuning ?? {
          scrubIntervalMs: 4_000,
          sliceBytes: 2_048,
          rebuildDelayMs: 2_000,
          rebuildCooldownMs: 1_000,
        },
        rangeCache: { ...RANGE_CACHE, verifies: this.#options.verifiesCache ?? true },
        onFatal: (reason, code) => this.#exit(gate, reason, code),
        onApplied: (replica, entry) => {
          const { group, generation } = replica;
          this.#applied(watch, replica, entry);
          this.#options.onApplied(
            this,
            replica,
            entry,
            changes?.take(group) ?? [],
            stubs.take(group, generation),
          );
        },
      },
    });
    gate.unreadable = (cause) => this.#exit(gate, cause.message, 70);
    const failNextRead = (): void => {
      logStore.failNextRead();
      stateStore.failNextRead();
    };
    this.#process = { gate, network, node: started.node, state: state.raw, failNextRead };
    gate.enter(() => started.start());
  }

  /** Kills the process. The machine stays up, so its writes survive and its connections are closed. */
  crash(): boolean {
    if (this.#process === undefined) return false;
    this.crashes++;
    this.#end(false);
    this.#log = this.#log.crash();
    this.#state.crash();
    this.#applyStall();
    // Sabotage: the data is gone, and the store claims to be the same incarnation.
    if (this.#options.sabotage === 'disk-blank') this.#wipe();
    return true;
  }

  /** Stops the machine without closing connections. A random prefix of the unsynced commits survives. */
  powerCut(): boolean {
    if (this.#process === undefined) return false;
    this.powerCuts++;
    this.#end(true);
    this.#log = this.#log.powerCut((pending) => this.#diskRandom.below(pending + 1));
    this.#state.powerCut();
    this.#clock = this.#bootClock(this.#clock.wallMs());
    this.#applyStall();
    return true;
  }

  /** Replaces the disk with an empty one and starts the store as a new incarnation. */
  replaceDisk(): boolean {
    this.powerCut();
    this.losses.loseAll(this.#log);
    this.#wipe();
    this.#metadata = emptyMetadata(this.#newIncarnation());
    this.start();
    return true;
  }

  takeImage(): DiskImage {
    const { shardCount, disk: quality } = this.#options;
    const disk: MemoryWorld = { timers: this.#world.time, delayMs: () => quality.syncMs };
    return {
      settings: { storeId: this.id, shardCount },
      metadata: { ...this.#metadata },
      lineage: this.lineage,
      log: this.#log.copyTo(disk),
      state: this.#state.copyTo(disk),
    };
  }

  /** Keeps a copy of the state, for {@link rollBack}. */
  copyState(): boolean {
    this.#copy = this.#state.copyTo(this.#disk);
    return true;
  }

  /** Cuts power and reverts the state store, but not the log, to the saved copy. */
  rollBack(): boolean {
    if (this.#copy === undefined) return false;
    this.powerCut();
    this.losses.loseAll(this.#log);
    this.#state = this.#copy;
    this.#copy = undefined;
    this.#applyStall();
    return true;
  }

  /** A bit flips at rest, in the log or in the state of one of its replicas. */
  flipBit(choice: number): boolean {
    return this.losses.flipBit(this.#log, this.#state, choice, this.isRunning);
  }

  pause(): boolean {
    if (this.#process === undefined || this.isPaused) return false;
    this.#process.gate.pause();
    return true;
  }

  resume(): boolean {
    if (!this.isPaused) return false;
    this.#clock.goOn();
    this.#process?.gate.resume();
    return true;
  }

  /** Pauses the process and its clock, as when a virtual machine is migrated or saved. */
  suspend(stopsWall = false): boolean {
    if (!this.pause()) return false;
    this.#clock.standStill(stopsWall);
    return true;
  }

  correctClock(): void {
    this.#clock.catchUp();
  }

  stepClock(ms: number): void {
    this.#clock.stepWall(ms);
  }

  /** Scales the clock rate; 1 restores it. */
  drift(factor: number): void {
    this.#clock.drift(factor);
  }

  failNextCommit(of: 'log' | 'state'): boolean {
    if (this.#process === undefined) return false;
    (of === 'log' ? this.#log : this.#state).failNextCommit();
    return true;
  }

  failNextRead(): boolean {
    this.#process?.failNextRead();
    return this.#process !== undefined;
  }

  /** Returns false if the state has no files, or errors have already begun. */
  beginIoErrors(errors: IoErrors): boolean {
    if (this.#state.setIoErrors === undefined || !this.isRunning || this.#hasIoErrors) return false;
    this.#hasIoErrors = true;
    this.losses.hasUnreadableBlocks = errors === 'blocks';
    this.#state.setIoErrors(errors);
    return true;
  }

  /** Restarts the store if it has exited or may have stopped replicas, as an operator would. */
  endIoErrors(): boolean {
    if (!this.#hasIoErrors) return false;
    this.#hasIoErrors = false;
    this.#state.setIoErrors?.(undefined);
    if (this.losses.hasUnreadableBlocks) this.crash();
    this.start();
    return true;
  }

  hasRoom(): boolean {
    const was = this.freeBytes;
    this.freeBytes = DEFAULT_FREE_BYTES;
    return was < DEFAULT_FREE_BYTES;
  }

  stall(isStalled: boolean): void {
    if (this.#stalled === isStalled) return;
    this.#stalled = isStalled;
    for (const disk of [this.#log, this.#state]) {
      if (isStalled) disk.stall();
      else disk.resume();
    }
  }

  #newIncarnation(): string {
    return Uint8Array.from({ length: 8 }, () => this.#incarnations.below(256)).toHex();
  }

  #emptyState(): StateDisk {
    const { checkpointMs: paceMs, hasTinyTables } = this.#options;
    if (paceMs === undefined) return new PlainDisk(this.#disk, this.#diskRandom);
    const sizes = hasTinyTables === true ? drawTinyTables(this.#tableRandom) : {};
    return new TableDisk(this.#disk, this.#tableRandom, { ...sizes, paceMs });
  }

  #wipe(): void {
    this.#log = new MemoryLogStore(this.#disk);
    this.#state = this.#emptyState();
    this.#metadata = { ...emptyMetadata(this.incarnation), addressBook: this.#metadata.addressBook };
    this.#lineageFile = new SimLineageFile();
    this.#copy = undefined;
    this.#applyStall();
  }

  #applyStall(): void {
    if (!this.#stalled) return;
    this.#log.stall();
    this.#state.stall();
  }

  #end(silently: boolean): void {
    const run = this.#process as ProcessRun;
    this.#process = undefined;
    this.#clock.goOn();
    // A store that cannot read its config would not start.
    if (this.losses.hasUnreadableBlocks) this.#state.setIoErrors?.(undefined);
    this.losses.hasUnreadableBlocks = false;
    run.gate.die();
    run.network.stop({ silently });
  }

  /**
   * Handles a fatal error. Event delivery stops immediately, and the crash follows once the current callback
   * returns.
   */
  #exit(gate: ProcessGate, reason: string, code: number): void {
    this.#world.events.tell(`${this.id} exits with code ${code}: ${reason}`);
    if (code !== 70) throw new CheckFailure('no error', `${this.id} exits with code ${code}: ${reason}`);
    gate.die();
    this.#world.time.soon(() => {
      if (this.#process?.gate === gate) this.crash();
      if (this.isSupervised) this.#world.time.set(SUPERVISOR_MS, () => this.start());
    });
  }

  #applied(watch: StoreWatch, replica: Replica, entry: Entry): void {
    const watched = watch.find(replica.group);
    watched?.appliesTo(entry.index);
    if (entry.kind !== EntryKind.normal) watched?.group.isConfigured(watched, entry.index, replica.confState);
    this.#world.events.mix(EventKind.applied, entry.index, entry.term);
  }

  #syncMs(): number {
    const { syncMs, jitterMs, tailProbability, tailMs } = this.#options.disk;
    const random = this.#diskRandom;
    let ms = syncMs + random.unit() * jitterMs + this.diskDelayMs;
    if (random.chance(tailProbability)) ms += random.unit() * tailMs;
    return ms;
  }

  /** The monotonic clock resets on boot. */
  #bootClock(wallMs: number): NodeClock {
    const { time } = this.#world;
    const rate = this.#options.clockRate;
    return new NodeClock(time, {
      rate,
      originMs: 1_000 * this.#random.unit() - time.monoMs() * rate,
      wallMs,
    });
  }
}
