import { type GroupName, Prng, VirtualTime } from '@flotilla/base';
import { Host, type HostTuning, type Replica } from '@flotilla/host';
import type { Failpoints, Hasher, LogStore, StateStore, TimerId, Timers } from '@flotilla/ports';
import { MemoryLogStore, MemoryStateStore } from '@flotilla/storage';
import type { ReplicaPlace } from '@flotilla/wire';
import { FakeLinks } from './fake-links.ts';
import { isAllowedOnFullDisk, Journal, JournalRead, Line } from './journal.ts';

const GIB = 1024 ** 3;

/** Timers of one process run. Callbacks are dropped after a crash and deferred during a pause. */
class ProcessTimers implements Timers {
  isAlive = true;
  #waiting: (() => void)[] | undefined;
  readonly #time: VirtualTime;

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  set(delayMs: number, callback: () => void): TimerId {
    return this.#time.set(delayMs, () => this.#run(callback));
  }

  clear(id: TimerId): void {
    this.#time.clear(id);
  }

  soon(callback: () => void): void {
    this.#time.soon(() => this.#run(callback));
  }

  pause(): void {
    this.#waiting = [];
  }

  resume(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const callback of waiting) this.#run(callback);
  }

  #run(callback: () => void): void {
    if (!this.isAlive) return;
    if (this.#waiting === undefined) callback();
    else this.#waiting.push(callback);
  }
}

/** Detects any single bit flip and is much faster than the real hash in plain JavaScript. */
class QuickHash implements Hasher {
  high = 0;
  low = 0;

  hash(bytes: Uint8Array): number {
    let sum = bytes.length;
    for (let at = 0; at < bytes.length; at++) sum = (Math.imul(sum, 31) + (bytes[at] as number)) | 0;
    this.low = sum >>> 0;
    return this.low;
  }
}

export interface StoreHooks {
  readonly journal?: typeof Journal;
  readonly failpoints?: Failpoints;
  readonly logStore?: (store: LogStore) => LogStore;
  readonly stateStore?: (store: StateStore) => StateStore;
}

/** One machine with its disk and a host that can be crashed and restarted. */
export class HostStore {
  readonly id: string;
  log: MemoryLogStore;
  state: MemoryStateStore;
  diskMs = 0.2;
  wallOffsetMs = 0;
  monoOffsetMs = 0;
  freeBytes = 100 * GIB;
  isDiskExhausted = false;
  readonly fatal: string[] = [];
  readonly events: string[] = [];
  readonly leaderships: string[] = [];
  onFatal: () => void = () => {};
  incarnation: string;
  hooks: StoreHooks = {};
  #process: { readonly host: Host; readonly timers: ProcessTimers } | undefined;
  #startCount = 0;
  readonly #cluster: HostCluster;

  constructor(cluster: HostCluster, id: string) {
    this.#cluster = cluster;
    this.id = id;
    this.incarnation = `${id}-1`;
    const disk = { timers: cluster.time, delayMs: () => this.diskMs };
    this.log = new MemoryLogStore(disk);
    this.state = new MemoryStateStore(disk);
  }

  get host(): Host {
    if (this.#process === undefined) throw new Error(`${this.id} does not run`);
    return this.#process.host;
  }

  get isRunning(): boolean {
    return this.#process !== undefined;
  }

  start(): void {
    const { time, wires, tuning } = this.#cluster;
    const timers = new ProcessTimers(time);
    const state = this.hooks.stateStore?.(this.state) ?? this.state;
    const host = new Host(
      {
        clock: {
          monoMs: () => time.monoMs() + this.monoOffsetMs,
          wallMs: () => time.wallMs() + this.wallOffsetMs,
        },
        timers,
        random: new Prng(this.#cluster.seed).fork(`${this.id} ${++this.#startCount}`),
        hasher: new QuickHash(),
        failpoints: this.hooks.failpoints,
        logStore: this.hooks.logStore?.(this.log) ?? this.log,
        stateStore: state,
        links: wires.attach(this.id, this.incarnation, timers),
        disk: {
          freeBytes: () => this.freeBytes,
          totalBytes: () => 200 * GIB,
          isExhausted: () => this.isDiskExhausted,
        },
        log: { log: (_level, event, fields) => this.events.push(`${event} ${JSON.stringify(fields)}`) },
      },
      {
        machines: (_group, prefix) => new (this.hooks.journal ?? Journal)(state, prefix),
        spares: (_group, data) => isAllowedOnFullDisk(data),
        tuning,
        onFatal: (reason, code) => {
          this.fatal.push(`${code} ${reason}`);
          this.onFatal();
        },
        onLeadership: (replica, leads) => this.leaderships.push(`${replica.name} ${leads}`),
      },
    );
    this.#process = { host, timers };
    host.start();
  }

  /** Simulates kill -9: written data survives and connections close. */
  crash(): void {
    this.#die();
    this.log = this.log.crash();
    this.state = this.state.crash();
  }

  powerCut(keep: (pending: number) => number = () => 0): void {
    this.#die();
    this.log = this.log.powerCut(keep);
    this.state = this.state.powerCut(keep);
  }

  pause(): void {
    this.#process?.timers.pause();
  }

  resume(): void {
    this.#process?.timers.resume();
  }

  replica(gid = 1): Replica {
    const replica = this.host.replica(gid);
    if (replica === undefined) throw new Error(`${this.id} has no replica of group ${gid}`);
    return replica;
  }

  journal(gid = 1): Journal {
    return this.replica(gid).machine as Journal;
  }

  lines(gid = 1): readonly string[] {
    return this.journal(gid).lines;
  }

  propose(text: string, gid = 1): Line {
    const line = new Line(text);
    this.host.propose(this.replica(gid), line);
    return line;
  }

  look(gid = 1, onEvaluate: () => void = () => {}): JournalRead {
    const look = new JournalRead(() => this.journal(gid), onEvaluate);
    this.host.read(this.replica(gid), look);
    return look;
  }

  #die(): void {
    const life = this.#process;
    if (life === undefined) throw new Error(`${this.id} does not run`);
    this.#process = undefined;
    life.timers.isAlive = false;
    this.#cluster.wires.detach(this.id);
  }
}

/** A cluster on virtual time whose groups use {@link Journal} as their state machine. */
export class HostCluster {
  readonly time = new VirtualTime();
  readonly wires: FakeLinks = new FakeLinks(this.time);
  readonly stores: readonly HostStore[];
  readonly tuning: Partial<HostTuning>;
  readonly seed: number;

  constructor(count = 3, tuning: Partial<HostTuning> = {}, seed = 1) {
    // The tests count and intercept the frames of full snapshots. Those of the store cover incremental ones.
    this.tuning = { incrementalSnapshots: false, ...tuning };
    this.seed = seed;
    this.stores = Array.from({ length: count }, (_, at) => new HostStore(this, `s${at + 1}`));
  }

  start(): this {
    for (const store of this.stores) store.start();
    this.run(30);
    return this;
  }

  store(id: string): HostStore {
    const store = this.stores.find((each) => each.id === id);
    if (store === undefined) throw new Error(`no store ${id}`);
    return store;
  }

  places(ids: readonly string[] = this.stores.map((store) => store.id)): ReplicaPlace[] {
    return ids.map((storeId, at) => ({
      raftId: at + 1,
      storeId,
      storeIncarnation: this.store(storeId).incarnation,
    }));
  }

  /** Creates a group on all its stores. */
  createGroup(gid = 1, places: readonly ReplicaPlace[] = this.places(), incarnation = 1): void {
    const group: GroupName = { gid, incarnation };
    for (const place of places) {
      this.store(place.storeId).host.create(group, place.raftId, places, (refused) => {
        if (refused !== undefined) throw new Error(refused);
      });
    }
  }

  /** Starts the stores, creates group 1 and waits for a serving leader. */
  withLeader(): this {
    this.start().createGroup();
    this.until(() => this.leaderOf() !== undefined);
    return this;
  }

  run(ms: number): void {
    this.time.advance(ms);
  }

  /** Advances time until the condition holds. Returns the elapsed milliseconds. */
  until(condition: () => boolean, ms = 10_000): number {
    const begin = this.time.monoMs();
    while (!condition()) {
      if (this.time.monoMs() - begin > ms || !this.time.runNext()) {
        throw new Error(`not within ${ms} ms: ${condition}`);
      }
    }
    return this.time.monoMs() - begin;
  }

  /** Returns the store of the serving leader with the highest term. */
  leaderOf(gid = 1): HostStore | undefined {
    let best: HostStore | undefined;
    let term = -1;
    for (const store of this.stores) {
      const replica = store.isRunning ? store.host.replica(gid) : undefined;
      if (replica === undefined || !replica.isServing || replica.raft.term <= term) continue;
      best = store;
      term = replica.raft.term;
    }
    return best;
  }

  leader(gid = 1): HostStore {
    const leader = this.leaderOf(gid);
    if (leader === undefined) throw new Error(`group ${gid} has no leader`);
    return leader;
  }

  followers(gid = 1): HostStore[] {
    const leader = this.leader(gid);
    return this.stores.filter((store) => store !== leader && store.isRunning);
  }

  /** Proposes at the leader and waits until it is applied there. */
  write(text: string, gid = 1): Line {
    const line = this.leader(gid).propose(text, gid);
    this.until(() => line.outcome !== 'open');
    if (line.outcome !== 'applied') throw new Error(`"${text}" was ${line.outcome}`);
    return line;
  }

  /** Waits until all healthy running replicas reach the leader's applied index. */
  settle(gid = 1, ms = 10_000): readonly string[] {
    this.until(() => {
      const leader = this.leaderOf(gid);
      if (leader === undefined) return false;
      const { index } = leader.replica(gid).applied;
      const replicas = this.stores.filter((store) => store.isRunning).map((store) => store.replica(gid));
      return replicas.every((replica) => replica.broken !== undefined || replica.applied.index === index);
    }, ms);
    return this.leader(gid).lines(gid);
  }
}
