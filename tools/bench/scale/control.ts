import { formatBytes, formatCount, must, utf8Encode, Writer } from '../../../packages/base/src/index.ts';
import { WriteOperation } from '../../../packages/client/src/core/index.ts';
import { flushLimits } from '../../../packages/storage/src/limits.ts';
import { type SimClient, SimCluster, type SimStore } from '../../../packages/testkit/src/internal.ts';
import {
  type AdminMethod,
  type AdminParams,
  type ClusterConfig,
  limits,
  writeConfig,
} from '../../../packages/wire/src/index.ts';
import { printTable, progress } from '../lib/program.ts';

/** Counts the traffic and the controller's work in simulated clusters with one group per store. */

const SEED = 1;
const SHARDS = 1_024;
/** Longer than groups take to quiesce. */
const SETTLE_MS = 7_000;
const IDLE_MS = 5_000;
/** Covers an event and its aftermath. */
const EVENT_MS = 3_000;
const TIMEOUT_MS = 30_000;
const CLIENTS = 10;
const PUTS_PER_CLIENT = 200;

interface Traffic {
  messages: number;
  bytes: number;
}

interface Cost {
  readonly ms: number;
  /** Between stores, by sender. */
  readonly sent: ReadonlyMap<string, Traffic>;
  readonly controllerEntries: number;
}

class Put extends WriteOperation {
  readonly settled: () => void;

  constructor(key: string, done: () => void) {
    super();
    this.key = utf8Encode(key);
    this.value = this.key;
    this.settled = done;
  }
}

class MeasuredCluster {
  readonly #cluster: SimCluster;
  readonly #admin: SimClient;
  #sent = new Map<string, Traffic>();

  constructor(stores: number) {
    this.#cluster = new SimCluster(SEED, {
      stores,
      groups: stores,
      shards: SHARDS,
      tuning: {},
      // A store's own defaults: one scrub a day.
      integrityTuning: {},
      pieceBytes: limits.importPieceBytes,
      checkpointMs: flushLimits.paceMs,
    });
    const ids = new Set(this.#cluster.stores.map(({ id }) => id));
    this.#cluster.world.links.weather = (from, to, bytes) => {
      if (!ids.has(from) || !ids.has(to)) return 0;
      const traffic = this.#sent.get(from) ?? { messages: 0, bytes: 0 };
      traffic.messages++;
      traffic.bytes += bytes;
      this.#sent.set(from, traffic);
      return 0;
    };
    this.#cluster.bootstrap();
    this.#admin = this.#cluster.clients[0] as SimClient;
  }

  get config(): ClusterConfig {
    return must(this.#cluster.newestConfig(), 'the cluster has no config');
  }

  get controllerLeader(): SimStore {
    const leader = this.#cluster.stores.find(({ node }) => node?.host.replica(0)?.isLeader === true);
    return must(leader, 'the controller has no leader');
  }

  get controllerEntries(): number {
    return Math.max(...this.#cluster.stores.map(({ node }) => node?.host.replica(0)?.raft.commitIndex ?? 0));
  }

  settle(): void {
    this.#cluster.world.time.advance(SETTLE_MS);
  }

  /** Counts from the start of `event` until at least `ms` later. */
  costOf(ms: number, event: () => void = () => {}): Cost {
    const { time } = this.#cluster.world;
    const [startMs, entries] = [time.monoMs(), this.controllerEntries];
    this.#sent = new Map();
    event();
    time.advance(Math.max(0, startMs + ms - time.monoMs()));
    const sent = this.#sent;
    this.#sent = new Map();
    return { ms: time.monoMs() - startMs, sent, controllerEntries: this.controllerEntries - entries };
  }

  /** New clients connect, write to many groups and close. */
  write(): void {
    let open = CLIENTS * PUTS_PER_CLIENT;
    const clients = Array.from({ length: CLIENTS }, (_, at) => this.#cluster.addClient(`c${at}`));
    for (const { id, core } of clients) {
      for (let at = 0; at < PUTS_PER_CLIENT; at++) {
        const put = new Put(`${id}-${at}`, () => {
          if (put.failure !== undefined) throw new Error(`a put failed: ${put.failure.message}`);
          open--;
        });
        put.deadlineMs = core.deadlineMs(TIMEOUT_MS);
        core.submit(put);
      }
    }
    this.#await('the puts', () => open === 0);
    for (const client of clients) client.close();
  }

  moveShard(): void {
    const gid = this.config.shards[0]?.owner === 1 ? 2 : 1;
    this.#ask('move', { plan: false, shard: 0, gid });
    this.#await('the move', () => this.config.shards[0]?.owner === gid);
  }

  /** Reads all pages, as `flotilla status` does. */
  readStatus(): void {
    const { core } = this.#admin;
    let isDone = false;
    const read = (after: string): void => {
      core.admin('status', { after }, core.deadlineMs(TIMEOUT_MS), ({ result, failure }) => {
        const page = must(result, `status failed: ${failure?.message}`);
        if (page.stores.some(({ up }) => !up)) throw new Error('status reports a running store as down');
        if (page.next === '') isDone = true;
        else read(page.next);
      });
    };
    read('');
    this.#await('the status', () => isDone);
  }

  restartStore(): void {
    const store = this.#cluster.stores.at(-1) as SimStore;
    store.crash();
    store.start();
  }

  #ask<M extends AdminMethod>(method: M, params: Omit<AdminParams[M], 'requestId'>): void {
    const trouble = this.#cluster.ask(this.#admin, method, params, TIMEOUT_MS);
    if (trouble !== undefined) throw new Error(`${method} failed: ${trouble}`);
  }

  #await(what: string, isDone: () => boolean): void {
    if (!this.#cluster.world.waitFor(isDone, TIMEOUT_MS))
      throw new Error(`${what} did not complete within ${TIMEOUT_MS} ms of virtual time`);
  }
}

function total({ sent }: Cost, of: keyof Traffic): number {
  return [...sent.values()].reduce((sum, traffic) => sum + traffic[of], 0);
}

/** Returns the cells of one column, by row title. */
function measure(stores: number): Record<string, string> {
  progress(`simulating ${stores} stores`);
  const cluster = new MeasuredCluster(stores);
  const step = (name: string, ms: number, event?: () => void): Cost => {
    progress(`  ${name}`);
    return cluster.costOf(ms, event);
  };
  cluster.settle();
  const idle = step('idle', IDLE_MS);
  const leaderSent = must(idle.sent.get(cluster.controllerLeader.id), "the controller's leader sent nothing");
  const entriesAtStart = cluster.controllerEntries;
  const encoded = new Writer(4096);
  writeConfig(encoded, cluster.config);
  const status = step('status', EVENT_MS, () => cluster.readStatus());
  const move = step('move', EVENT_MS, () => cluster.moveShard());
  cluster.settle();
  const restart = step('restart', EVENT_MS, () => cluster.restartStore());
  const writes = step('writes', 0, () => cluster.write());

  const perSecond = (count: number): number => Math.round((1_000 * count) / idle.ms);
  const rate = ({ messages, bytes }: Traffic): string =>
    `${formatCount(perSecond(messages))}, ${formatBytes(perSecond(bytes))}`;
  const aboveIdle = (cost: Cost): string =>
    formatBytes(Math.round(total(cost, 'bytes') - (total(idle, 'bytes') * cost.ms) / idle.ms));
  return {
    'Config size': formatBytes(encoded.take().length),
    'Controller entries to form the cluster': formatCount(entriesAtStart),
    'Controller entries when idle, and for client writes': `${idle.controllerEntries}, ${writes.controllerEntries}`,
    'Controller entries per shard move': formatCount(move.controllerEntries),
    'Idle messages and bytes sent per second, mean store': rate({
      messages: total(idle, 'messages') / stores,
      bytes: total(idle, 'bytes') / stores,
    }),
    "The same, controller's leader": rate(leaderSent),
    'Traffic of all stores for one move of a small shard': aboveIdle(move),
    'Traffic of all stores for one restart': aboveIdle(restart),
    'Traffic of all stores for one `status`': aboveIdle(status),
  };
}

export function printControlCosts(sizes: readonly number[]): void {
  const columns = sizes.map(measure);
  printTable(
    ['Stores', ...sizes.map(String)],
    Object.keys(columns[0] ?? {}).map((title) => [title, ...columns.map((column) => column[title] ?? '')]),
  );
}
