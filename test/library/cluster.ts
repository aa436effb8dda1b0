import { Prng, VirtualTime, Xxh64 } from '@flotilla/base';
import {
  type AnyMachine,
  type ApplyContext,
  type AssembledNode,
  assembleNode,
  type NodeSettings,
  type RaftError,
  type State,
} from '@flotilla/library/assemble';
import type { Timers } from '@flotilla/ports';
import { MemoryLogStore, MemoryStateStore } from '@flotilla/storage';
import { type MemoryNetwork, MemoryNetworkHub, RunLengthCompressor } from '@flotilla/transport';
import type { AddressEntry } from '@flotilla/wire';

const GIB = 1024 ** 3;

/** Appends each command to one list, which exposes loss, repetition and reordering. */
const journal: AnyMachine = {
  apply(state: State, command: unknown, { index }: ApplyContext) {
    state.put(String(index).padStart(8, '0'), command);
    return index;
  },
};

export function linesOf(state: unknown): unknown[] {
  return (state as State).scan().map(([, value]) => value);
}

/** The state of a promise, which a test on virtual time can poll. */
export interface Tracked<T> {
  isDone: boolean;
  value?: T;
  error?: RaftError;
}

export function track<T>(promise: Promise<T>): Tracked<T> {
  const tracked: Tracked<T> = { isDone: false };
  promise.then(
    (value) => Object.assign(tracked, { isDone: true, value }),
    (error: unknown) => Object.assign(tracked, { isDone: true, error }),
  );
  return tracked;
}

/** One machine with its disk, and a node that can be crashed, paused and restarted. */
export class TestNode {
  readonly id: string;
  readonly events: string[] = [];
  settings: Omit<NodeSettings, 'id'>;
  clockAheadMs = 0;
  freeBytes = 100 * GIB;
  log!: MemoryLogStore;
  state!: MemoryStateStore;
  node!: AssembledNode['node'];
  closed!: Tracked<void>;
  readonly #cluster: LibraryCluster;
  #clusterId = '';
  #addressBook: readonly AddressEntry[] = [];
  #disks = 0;
  #starts = 0;
  #network: MemoryNetwork | undefined;
  /** The callbacks that wait for the end of a pause. */
  #paused: (() => void)[] | undefined;

  constructor(cluster: LibraryCluster, id: string, settings: Omit<NodeSettings, 'id'>) {
    this.#cluster = cluster;
    this.id = id;
    this.settings = settings;
    this.wipe();
  }

  get isPaused(): boolean {
    return this.#paused !== undefined;
  }

  get isRunning(): boolean {
    return this.#network !== undefined;
  }

  start(): this {
    const { time, hub } = this.#cluster;
    const network = hub.network(this.id);
    this.#network = network;
    const run = (callback: () => void): void => {
      if (this.#network !== network) return;
      if (this.#paused === undefined) callback();
      else this.#paused.push(callback);
    };
    const timers: Timers = {
      set: (delayMs, callback) => time.set(delayMs, () => run(callback)),
      soon: (callback) => time.soon(() => run(callback)),
      clear: (id) => time.clear(id),
    };
    const free = (): number => this.freeBytes;
    const { node, start, accept } = assembleNode(
      {
        clock: { monoMs: () => time.monoMs(), wallMs: () => time.wallMs() + this.clockAheadMs },
        timers,
        random: new Prng(1).fork(`${this.id} ${++this.#starts}`),
        hasher: new Xxh64(),
        compressor: new RunLengthCompressor(),
        network,
        logStore: this.log,
        stateStore: this.state,
        disk: { freeBytes: free, totalBytes: () => 200 * GIB },
        log: { log: (_level, event) => this.events.push(event) },
        incarnation: `${this.id}-${this.#disks}`,
        clusterId: this.#clusterId,
        addressBook: this.#addressBook,
        onAddressBook: (entries) => {
          this.#addressBook = entries;
        },
        storeClusterId: (clusterId, done) => {
          this.#clusterId = clusterId;
          timers.set(1, done);
        },
        release: async () => {
          // Like a data directory that closes, the disk finishes its commits.
          await new Promise<void>((resolve) => time.set(10, resolve));
          if (this.#network === network) this.crash();
        },
      },
      { ...this.settings, id: this.id },
    );
    network.listen(addressOf(this.id), accept, () => {});
    this.node = node;
    this.closed = track(node.closed);
    start();
    return this;
  }

  crash(): this {
    this.#network?.stop();
    this.#network = undefined;
    this.log = this.log.crash();
    this.state = this.state.crash();
    return this;
  }

  wipe(): this {
    const disk = { timers: this.#cluster.time, delayMs: () => 0.2 };
    this.log = new MemoryLogStore(disk);
    this.state = new MemoryStateStore(disk);
    this.#clusterId = '';
    this.#addressBook = [];
    this.#disks++;
    return this;
  }

  /** Stops the node's timers and traffic for a while, as a blocked event loop does. */
  async pause(ms: number): Promise<void> {
    const waiting: (() => void)[] = [];
    this.#paused = waiting;
    await this.#cluster.run(ms);
    this.#paused = undefined;
    for (const callback of waiting) callback();
    this.#cluster.hub.release();
  }
}

export function addressOf(id: string): string {
  return `${id}:1`;
}

export function peersOf(...ids: readonly string[]): Record<string, string> {
  return Object.fromEntries(ids.map((id) => [id, addressOf(id)]));
}

/** Nodes of the library on virtual time. */
export class LibraryCluster {
  readonly time = new VirtualTime();
  readonly nodes: TestNode[] = [];
  latencyMs = 1;
  /** Whether messages from one node to another are held back. */
  #isCut: (from: string, to: string) => boolean = () => false;
  readonly hub: MemoryNetworkHub = new MemoryNetworkHub({
    timers: this.time,
    policy: {
      route: (from, to) => {
        const isPaused = this.nodes.some((each) => each.isPaused && (each.id === from || each.id === to));
        return isPaused || this.#isCut(from, to) ? Number.POSITIVE_INFINITY : this.latencyMs;
      },
    },
  });

  /** Starts the nodes `a`, `b` and `c`, and waits until all follow one leader. */
  static async start(settings: Partial<NodeSettings> = {}): Promise<LibraryCluster> {
    const cluster = new LibraryCluster();
    for (const id of ['a', 'b', 'c']) cluster.add(id, { peers: peersOf('a', 'b', 'c'), ...settings });
    await cluster.until(() => cluster.nodes.every(({ node }) => node.status().leader !== undefined));
    return cluster;
  }

  add(id: string, settings: Partial<NodeSettings>): TestNode {
    const node = new TestNode(this, id, { machine: journal, peers: {}, join: false, ...settings });
    this.nodes.push(node);
    return node.start();
  }

  /** The leader, and then the other running nodes. */
  byRole(): [TestNode, TestNode, TestNode] {
    const rank = ({ node }: TestNode): number => (node.status().role === 'leader' ? 0 : 1);
    const running = this.nodes.filter(({ isRunning }) => isRunning);
    return running.sort((left, right) => rank(left) - rank(right)) as [TestNode, TestNode, TestNode];
  }

  cut(isCut: (from: string, to: string) => boolean): void {
    this.#isCut = isCut;
    this.hub.release();
  }

  isolate({ id }: TestNode): void {
    this.cut((from, to) => from === id || to === id);
  }

  heal(): void {
    this.cut(() => false);
  }

  async run(ms: number): Promise<void> {
    let isOver = false;
    this.time.set(ms, () => {
      isOver = true;
    });
    await this.until(() => isOver, ms + 1);
  }

  async until(condition: () => boolean, ms = 30_000): Promise<void> {
    const endMs = this.time.monoMs() + ms;
    for (;;) {
      // Lets chains of promises settle.
      for (let turn = 0; turn < 4; turn++) await undefined;
      if (condition()) return;
      if (this.time.monoMs() > endMs || !this.time.runNext())
        throw new Error(`not within ${ms} ms: ${condition}`);
    }
  }

  /** Advances time until the promise settles. */
  async finish<T>(promise: Promise<T>): Promise<T> {
    const tracked = track(promise);
    await this.until(() => tracked.isDone, 60_000);
    return promise;
  }

  async failure(promise: Promise<unknown>): Promise<RaftError> {
    const tracked = track(promise);
    await this.until(() => tracked.isDone, 60_000);
    if (tracked.error === undefined) throw new Error('the call has succeeded');
    return tracked.error;
  }

  lines({ node }: TestNode): Promise<unknown[]> {
    return this.finish(node.read(linesOf));
  }
}
