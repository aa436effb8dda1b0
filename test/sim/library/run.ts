import assert from 'node:assert/strict';
import { RaftError, type VersionedContext } from '@flotilla/library';
import {
  type Call,
  checkHistory,
  type Operation,
  type Outcome,
  type TestRaft,
  testRaft,
} from '@flotilla/testkit';
import { type Append, inMemory, onDisk } from './machines.ts';

/**
 * One seed: callers append and read during a storm. Meanwhile an operator wipes disks and changes the members, new
 * versions of the machine roll out, and one clock at a time is wrong. Every start after the first has `join`.
 */

export const stateKinds = ['disk', 'memory'] as const;

type Cluster = TestRaft<Append, string, { get(key: string): string | undefined }>;

type MachineOf = (applyVersion: number) => Parameters<Cluster['upgrade']>[0];

export interface RunCounts {
  readonly hash: string;
  readonly appends: number;
  readonly unknown: number;
  readonly wipes: number;
  readonly memberChanges: number;
  readonly snapshots: number;
  readonly upgrades: number;
  readonly wrongClocks: number;
}

const STORM_MS = 10_000;
/** An operator's last change can outlast the storm. */
const WITHIN_MS = 180_000;
/** Callers move on to a new key, which bounds the unknown outcomes that the checker must search. */
const KEY_CALLS = 25;
/** Short timeouts leave outcomes unknown, and long ones span changes of the leader. */
const TIMEOUTS_MS = [150, 700, 3_000, 10_000, 10_000];
const CLOCK_ERRORS_MS = [-86_400_000, -5_000, 5_000, 86_400_000];
const EXPECTED_CODES = ['FLOTILLA_TIMEOUT', 'FLOTILLA_CLOSED', 'FLOTILLA_RESULT_LOST', 'FLOTILLA_REMOVED'];

class Run {
  readonly operations: Operation[] = [];
  wipes = 0;
  memberChanges = 0;
  upgrades = 0;
  wrongClocks = 0;
  readonly #cluster: Cluster;
  readonly #machineOf: MachineOf;
  #position = 0;
  #calls = 0;
  #isStormy = true;
  #isUpgrading = false;

  constructor(cluster: Cluster, machineOf: MachineOf) {
    this.#machineOf = machineOf;
    this.#cluster = cluster;
  }

  async duringStorm(): Promise<void> {
    const storm = this.#cluster.storm(STORM_MS).then(() => {
      this.#isStormy = false;
    });
    await Promise.all([
      storm,
      this.#operator(),
      this.#upgrade(),
      this.#shiftClocks(),
      ...TIMEOUTS_MS.map((ms, at) => this.#caller(`c${at + 1}`, ms)),
    ]);
  }

  async readAll(): Promise<void> {
    for (const key of new Set(this.operations.map(({ key }) => key))) {
      await this.#get('last', key, 10_000);
      if (this.operations.at(-1)?.outcome.kind === 'not-applied')
        throw new Error(`the last read of ${key} failed`);
    }
  }

  async #caller(client: string, timeoutMs: number): Promise<void> {
    const cluster = this.#cluster;
    while (this.#isStormy || this.#isUpgrading) {
      await cluster.advance(200 * cluster.random());
      // Concurrent calls share a batch.
      const length = cluster.random() < 0.1 ? 3 : 1;
      await Promise.all(Array.from({ length }, () => this.#anyCall(client, timeoutMs)));
    }
  }

  #anyCall(client: string, timeoutMs: number): Promise<void> {
    const cluster = this.#cluster;
    const number = this.#calls++;
    const key = `k${Math.floor(number / KEY_CALLS)}`;
    if (cluster.random() < 0.4) return this.#get(client, key, timeoutMs);
    const command = { key, value: `v${number};`, fails: cluster.random() < 0.05 };
    return this.#record(client, key, { kind: 'append', value: command.value }, async () => {
      try {
        return { kind: 'ok', value: await cluster.node().propose(command, { timeoutMs }) };
      } catch (error) {
        const outcome = outcomeOf(error, command.fails ? ['FLOTILLA_COMMAND_FAILED'] : []);
        return command.fails ? { kind: 'not-applied' } : outcome;
      }
    });
  }

  #get(client: string, key: string, timeoutMs: number): Promise<void> {
    return this.#record(client, key, { kind: 'get' }, () =>
      this.#cluster
        .node()
        .read((state) => state.get(key), { timeoutMs })
        .then(
          (value): Outcome => (value === undefined ? { kind: 'absent' } : { kind: 'found', value }),
          (error) => outcomeOf(error) && { kind: 'not-applied' },
        ),
    );
  }

  async #record(client: string, key: string, call: Call, work: () => Promise<Outcome>): Promise<void> {
    const invokedAt = ++this.#position;
    const outcome = await work();
    this.operations.push({ client, key, call, invokedAt, respondedAt: ++this.#position, outcome });
  }

  /** Makes one change at a time, so that a quorum always keeps its disks. */
  async #operator(): Promise<void> {
    const cluster = this.#cluster;
    for (let added = 0; ;) {
      await cluster.advance(4_000 * cluster.random());
      if (!this.#isStormy) return;
      const { nodes } = cluster;
      const id = this.#anyOf(nodes);
      const choice = cluster.random();
      if (choice < 0.15) {
        await cluster
          .node()
          .transferLeadership(id, { timeoutMs: 2_000 })
          .catch((error) => outcomeOf(error, ['FLOTILLA_MEMBERSHIP']));
      } else if (choice < 0.5) {
        cluster.wipe(id);
        while (!this.#hasRejoined(id)) await cluster.advance(50);
        this.wipes++;
      } else {
        const name = `m${++added}`;
        const grows = nodes.length === 3 || (nodes.length === 4 && choice < 0.75);
        await this.#untilDone(() => (grows ? cluster.addNode(name) : cluster.removeNode(id)));
        this.memberChanges++;
      }
    }
  }

  async #upgrade(): Promise<void> {
    const cluster = this.#cluster;
    for (;;) {
      await cluster.advance(STORM_MS * cluster.random() ** 2);
      if (!this.#isStormy) return;
      this.#isUpgrading = true;
      await cluster.upgrade(this.#machineOf(1 + ++this.upgrades));
      this.#isUpgrading = false;
    }
  }

  async #shiftClocks(): Promise<void> {
    const cluster = this.#cluster;
    for (;;) {
      await cluster.advance(4_000 * cluster.random());
      if (!this.#isStormy) return;
      const id = (cluster.random() < 0.5 ? cluster.leader() : undefined) ?? this.#anyOf(cluster.nodes);
      const errorMs = this.#anyOf(CLOCK_ERRORS_MS);
      cluster.shiftClock(id, errorMs);
      await cluster.advance(4_000 * cluster.random());
      if (cluster.nodes.includes(id)) cluster.shiftClock(id, -errorMs);
      this.wrongClocks++;
    }
  }

  #anyOf<T>(items: readonly T[]): T {
    return items[Math.floor(items.length * this.#cluster.random())] as T;
  }

  #hasRejoined(id: string): boolean {
    const { role, members } = this.#cluster.node(id).status();
    return (role === 'follower' || role === 'leader') && members.length === this.#cluster.nodes.length;
  }

  async #untilDone(change: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        return await change();
      } catch (error) {
        outcomeOf(error);
      }
    }
  }
}

/** Throws an error that no fault explains. */
function outcomeOf(error: unknown, alsoExpected: readonly string[] = []): Outcome {
  if (error instanceof RaftError && [...EXPECTED_CODES, ...alsoExpected].includes(error.code))
    return { kind: error.outcome };
  throw error;
}

/** Records the context of each command, at its index. */
function observed<
  Machine extends { apply(state: never, command: Append, context: VersionedContext): string },
>(machine: Machine, contexts: VersionedContext[]): Machine {
  const apply: Machine['apply'] = (state, command, context) => {
    contexts[context.index - 1] = context;
    return machine.apply(state, command, context);
  };
  return { ...machine, apply };
}

/** Neither time nor the version may decrease, and time must not stand still after a wrong clock. */
async function checkContexts(
  cluster: Cluster,
  contexts: readonly VersionedContext[],
  lastVersion: number,
): Promise<void> {
  const probe = async (): Promise<VersionedContext> => {
    await cluster.advance(1_000);
    await cluster.node().propose({ key: 'probe', value: '', fails: false });
    return contexts.at(-1) as VersionedContext;
  };
  const [earlier, later] = [await probe(), await probe()];
  assert(later.timeMs > earlier.timeMs, 'timeMs stands still');
  assert.equal(later.version, lastVersion);
  for (const [at, { index, timeMs, version }] of contexts.slice(1).entries()) {
    const former = contexts[at] as VersionedContext;
    assert(
      timeMs >= former.timeMs && version >= former.version,
      `command ${index} has an earlier time or version`,
    );
  }
}

/** Rejects unless the history is linearizable, each append took effect at most once, and the nodes converge. */
export async function runSeed(seed: number, kind: (typeof stateKinds)[number]): Promise<RunCounts> {
  let snapshots = 0;
  const trace = (ms: number, words: string): void => {
    if (words.includes(' snapshot-installed ')) snapshots++;
    if (process.env.FLOTILLA_TRACE !== undefined) process.stdout.write(`${ms.toFixed(1)} ${words}\n`);
  };
  const options = { seed, nodes: seed % 4 === 0 ? 5 : 3, trace };
  const contexts: VersionedContext[] = [];
  const machines = {
    disk: (version: number) => observed(onDisk(version), contexts),
    memory: (version: number) => observed(inMemory(version), contexts),
  };
  using cluster: Cluster =
    kind === 'disk' ? testRaft(machines.disk(1), options) : testRaft(machines.memory(1), options);
  const run = new Run(cluster, machines[kind]);
  await cluster.run(() => run.duringStorm(), { withinMs: WITHIN_MS });
  await cluster.check();
  await cluster.run(() => run.readAll());
  const { operations, wipes, memberChanges, upgrades, wrongClocks } = run;
  await cluster.run(() => checkContexts(cluster, contexts, 1 + upgrades));
  checkHistory({ operations, scans: [] });
  const count = (kind: Outcome['kind']): number =>
    operations.filter(({ outcome }) => outcome.kind === kind).length;
  return {
    hash: cluster.hash,
    appends: count('ok'),
    unknown: count('unknown'),
    wipes,
    memberChanges,
    snapshots,
    upgrades,
    wrongClocks,
  };
}
