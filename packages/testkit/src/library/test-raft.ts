import { checkNoSurplus, checkOptions, limitArguments, type Prng, quote, UsageError } from '@flotilla/base';
import {
  type MapMachine,
  type MemoryMachine,
  RaftError,
  type RaftNode,
  type ReadonlyState,
  type VersionedMapMachine,
  type VersionedMemoryMachine,
} from '@flotilla/library/assemble';
import { CheckFailure } from '../checkers/failure.ts';
import { partitionOf, wholeNumber, withinMsOf } from '../user/arguments.ts';
import { explain, STORY_EVENTS } from '../user/explain.ts';
import { Programs } from '../user/programs.ts';
import { StalledCalls } from '../user/stalled-calls.ts';
import type { RunOptions } from '../user/test-cluster.ts';
import { SimWorld } from '../world/sim-world.ts';
import { ApplyChecker, checkInitial } from './apply-checker.ts';
import { type Machine, stateText, type TestMachine } from './machine.ts';
import { Rebuilds } from './rebuilds.ts';
import { addressOf, SimNode } from './sim-node.ts';
import { planFaults, type StormTarget } from './storm.ts';
import { difference } from './texts.ts';

export interface TestRaftOptions {
  /** Seed for all random choices: an integer from 0 to 2^32 - 1. Default: 1. */
  readonly seed?: number;
  /** Nodes, named `n1`, `n2` and so on: 1 to 7. Default: 3. */
  readonly nodes?: number;
  /** Called for each logged event, with its virtual time. */
  readonly trace?: (ms: number, words: string) => void;
}

/** A simulated node. It stays valid across restarts, and its calls reject with `FLOTILLA_CLOSED` while it is down. */
export type TestNode<Command, Result, View> = Pick<
  RaftNode<Command, Result, View>,
  'propose' | 'read' | 'transferLeadership' | 'status'
>;

const NODES_MAX = 7;
/** How long a cluster without faults may take to form, or to agree. */
const SETTLE_MS = 60_000;
const ADD_MS = 30_000;
const POLL_MS = 100;
/** How long an upgrade stays at each step, so that the program's commands meet every mix of versions. */
const UPGRADE_STEP_MS = 1_000;
const CLOCK_SHIFT_MS_MAX = 1e11;

/** Runs a state machine of `flotilla/raft` on simulated nodes. See docs/library/changing.md. */
export function testRaft<Command, Result, Memory, Snapshot = Memory>(
  machine: VersionedMemoryMachine<Command, Result, Memory, Snapshot>,
  options?: TestRaftOptions,
): TestRaft<Command, Result, Memory>;
export function testRaft<Command, Result, Memory, Snapshot = Memory>(
  machine: MemoryMachine<Command, Result, Memory, Snapshot>,
  options?: TestRaftOptions,
): TestRaft<Command, Result, Memory>;
export function testRaft<Command, Result, Value>(
  machine: VersionedMapMachine<Command, Result, Value>,
  options?: TestRaftOptions,
): TestRaft<Command, Result, ReadonlyState<Value>>;
export function testRaft<Command, Result, Value>(
  machine: MapMachine<Command, Result, Value>,
  options?: TestRaftOptions,
): TestRaft<Command, Result, ReadonlyState<Value>>;
export function testRaft(
  machine: TestMachine,
  options: TestRaftOptions = {},
  ...rest: unknown[]
): TestRaft<unknown, unknown, unknown> {
  checkNoSurplus('testRaft', 2, rest);
  checkOptions('testRaft', options, { options: { seed: 'value', nodes: 'value', trace: 'value' } });
  return new TestRaft(machine, options);
}

/**
 * Real nodes on a simulated network, disks and clocks. Time passes only during `run`, `advance`, `storm`, `upgrade` and
 * `check`. These reject with `CheckFailure` as soon as two calls of `apply` for one command differ, or a snapshot loses
 * data. The same seed and program produce the same events.
 */
export class TestRaft<Command, Result, View> implements Disposable {
  readonly seed: number;
  readonly #world: SimWorld;
  readonly #programs: Programs;
  readonly #checker: ApplyChecker;
  readonly #random: Prng;
  readonly #stormTarget: StormTarget;
  readonly #rebuilds: Rebuilds;
  /** The machine of new nodes. */
  #newestMachine: Machine;
  readonly #machines = new Map<string, Machine>();
  readonly #nodes = new Map<string, SimNode>();
  /** Includes the removed nodes. */
  readonly #names = new Set<string>();
  readonly #stalled = new StalledCalls();
  /** Why the cluster can no longer be used. */
  #ended: Error | undefined;
  #faults = 0;
  #stormsEndAtMs = 0;
  #isFormed = false;

  constructor(machine: TestMachine, { seed = 1, nodes = 3, trace }: TestRaftOptions) {
    if (typeof machine?.apply !== 'function')
      throw new UsageError('testRaft needs a machine, such as { apply }');
    this.seed = wholeNumber('seed', seed, 0, 0xffff_ffff);
    this.#newestMachine = machine;
    const world = new SimWorld(seed);
    this.#world = world;
    world.events.listener = trace;
    this.#random = world.random.fork('program');
    this.#programs = new Programs(
      world.time,
      () => `${[...this.#nodes.values()].reduce((sum, node) => sum + node.openCalls, 0)} calls of nodes`,
      (error) => this.#break(error),
    );
    this.#checker = new ApplyChecker((failure) => void this.#break(failure));
    this.#stormTarget = {
      world,
      nodes: () => [...this.#nodes.values()],
      leader: () => this.#nodes.get(this.leader() ?? ''),
    };
    this.#rebuilds = new Rebuilds(this.#stormTarget);
    for (let at = 1; at <= wholeNumber('nodes', nodes, 1, NODES_MAX); at++) this.#create(`n${at}`);
    this.#act('the nodes start', () => {
      for (const node of this.#nodes.values()) node.start();
      if (!world.waitFor(() => this.#problem() === undefined, SETTLE_MS))
        throw new CheckFailure('liveness', `the cluster did not form: ${this.#problem()}`);
    });
    this.#isFormed = true;
  }

  /** The names of all nodes that have not been removed, up or down. */
  get nodes(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  /** Returns the named node, or a random one. */
  node(id: string = this.#anyNode()): TestNode<Command, Result, View> {
    const node = this.#find(id);
    return {
      propose: (command, options) => this.#call(node, (raft) => raft.propose(command, options)),
      read: (query, options) => this.#call(node, (raft) => raft.read(query, options)),
      transferLeadership: (to, options) => this.#call(node, (raft) => raft.transferLeadership(to, options)),
      status: () =>
        node.running?.status() ?? {
          id,
          role: 'closed',
          leader: undefined,
          term: 0,
          appliedIndex: 0,
          members: [],
          problem: `${id} is down`,
        },
    };
  }

  /** The running node that leads in the highest term, if any. */
  leader(): string | undefined {
    const leaders = this.nodes.map((id) => this.node(id).status()).filter(({ role }) => role === 'leader');
    return leaders.sort((left, right) => right.term - left.term)[0]?.id;
  }

  /** Starts an empty node, unless it exists, and calls `addMember` on another. Repeat it if it rejects. */
  async addNode(id: string): Promise<void> {
    if (!/^[\w-]{1,40}$/.test(id))
      throw new UsageError(`${quote(id)} cannot name a node: use up to 40 letters, digits, - and _`);
    const member = this.#find(this.#anyNode(id));
    if (!this.#nodes.has(id)) this.#act(`${id} starts empty`, () => this.#create(id).start());
    if (member.lacksPeers) this.restart(member.id);
    await this.#changeMember(id, member, (raft) => raft.addMember(id, addressOf(id), { timeoutMs: ADD_MS }));
  }

  /** Calls `removeMember` on another node, and then stops this one. Repeat it if it rejects. */
  async removeNode(id: string): Promise<void> {
    if (!this.#names.has(id)) this.#find(id);
    await this.#changeMember(id, this.#find(this.#anyNode(id)), (raft) =>
      raft.removeMember(id).catch((error: RaftError) => {
        // An earlier call may have removed it.
        const isMember = raft.status().members.some((member) => member.id === id);
        if (error.code !== 'FLOTILLA_MEMBERSHIP' || isMember) throw error;
      }),
    );
    this.#act(`${id} is removed`, () => this.#retire(id));
  }

  /**
   * Restarts the nodes with new code, one at a time, and resolves once the cluster uses its `applyVersion`. Keep
   * proposing meanwhile: old and new code are compared on the commands that both apply.
   */
  async upgrade(machine: TestMachine): Promise<void> {
    if (typeof machine?.apply !== 'function')
      throw new UsageError('upgrade needs a machine, such as { applyVersion, apply }');
    this.#act('an upgrade begins', () => checkInitial(this.#newestMachine, machine));
    this.#newestMachine = machine;
    const { applyVersion = 1 } = this.#newestMachine;
    // A node that is being added goes first, because the members raise the version without waiting for it.
    for (const id of new Set([...this.#rebuilds.changing, ...this.nodes])) {
      if (!this.#nodes.has(id)) continue;
      this.restart(id, machine);
      await this.#until('the upgrade did not finish', () => this.#problem(id));
      await this.advance(UPGRADE_STEP_MS);
    }
    await this.#until('the upgrade did not finish', () => {
      const behind = this.#members().find((id) => this.#versionOf(id) !== applyVersion);
      return this.#problem() ?? (behind && `${behind} does not use version ${applyVersion}`);
    });
    await this.advance(UPGRADE_STEP_MS);
  }

  // ---------- time ----------

  /** Advances virtual time until the program ends. The program may await only this cluster and its nodes. */
  run<T>(program: () => PromiseLike<T> | T, options: RunOptions = {}): Promise<T> {
    this.#stalled.clear();
    return this.#programs.run(program, withinMsOf(options));
  }

  /** Resolves after `ms` of virtual time. Within a program, it acts as a sleep. */
  async advance(ms: number): Promise<void> {
    if (!(ms >= 0 && ms <= 1e9)) throw new UsageError(`time can advance by 0 to 10^9 ms, not by ${ms}`);
    this.#stalled.clear();
    await this.#programs.run(() => this.#programs.sleep(ms), ms + 1);
  }

  /** Returns a seeded random number in [0, 1). Use it instead of `Math.random()`. */
  random(): number {
    return this.#random.unit();
  }

  // ---------- faults ----------

  /** Kills the process, like `kill -9`. */
  kill(id: string): void {
    const node = this.#find(id);
    this.#act(`${id} is killed`, () => node.kill());
  }

  /** Cuts power to the nodes simultaneously. Unsynced writes may be lost. */
  powerCut(...ids: readonly string[]): void {
    const nodes = ids.map((id) => this.#find(id));
    this.#act(`${ids.join(', ')} lose power`, () => {
      for (const node of nodes) node.powerCut();
    });
  }

  /** Starts a node, killing it first if it is running. Pass a machine to change the code of this node alone. */
  restart(id: string, machine?: TestMachine): void {
    const node = this.#find(id);
    if (machine !== undefined) this.#machines.set(id, machine);
    this.#act(`${id} is started`, () => {
      node.kill();
      node.start();
    });
  }

  /**
   * Restarts a node with an empty disk. A quorum of the other nodes must keep theirs until it votes again. If a storm is
   * rebuilding a node, this one follows it.
   */
  wipe(id: string): void {
    const node = this.#find(id);
    this.#act(`${id} loses its disk`, () => this.#rebuilds.wipe(node));
  }

  /** Moves a node's wall clock forwards, or backwards if `ms` is negative. `recover` does not move it back. */
  shiftClock(id: string, ms: number): void {
    const node = this.#find(id);
    wholeNumber('a shift of the clock', ms, -CLOCK_SHIFT_MS_MAX, CLOCK_SHIFT_MS_MAX);
    this.#act(`the clock of ${id} moves by ${ms} ms`, () => node.shiftClock(ms));
  }

  /** Suspends the process, like `SIGSTOP`, until `recover`. */
  pause(id: string): void {
    const node = this.#find(id);
    this.#act(`${id} is paused`, () => node.pause());
  }

  /** Blocks traffic between the sides until `recover`. A single side is isolated from all other nodes. */
  partition(...sides: readonly (readonly string[])[]): void {
    for (const id of sides.flat()) this.#find(id);
    const { directions, words } = partitionOf(sides, this.nodes);
    const name = `partition ${++this.#faults}`;
    this.#act(`${name}: ${words}`, () => this.#world.links.cut(name, directions));
  }

  /** Ends all faults: starts and resumes all nodes, and removes all partitions. */
  recover(): void {
    this.#act('all faults end', () => {
      this.#world.links.healAll();
      this.#world.hub.release();
      for (const node of this.#nodes.values()) {
        node.resume();
        node.start();
      }
    });
  }

  /**
   * Injects random crashes, power cuts, pauses and partitions for `ms` of virtual time, then calls `recover`. With three
   * or more nodes, it also wipes one disk at a time, and resolves only once that node votes again.
   */
  async storm(ms: number): Promise<void> {
    wholeNumber('a storm', ms, 1, 3_600_000);
    const { time, random } = this.#world;
    const number = ++this.#faults;
    this.#stormsEndAtMs = Math.max(this.#stormsEndAtMs, time.monoMs() + ms);
    this.#act(`a storm of ${ms} ms`, () => {
      planFaults(this.#stormTarget, number, ms);
      this.#rebuilds.plan(random.fork(`rebuilds ${number}`), ms);
    });
    await this.advance(ms);
    this.recover();
    await this.#rebuilt();
  }

  // ---------- inspection ----------

  /**
   * Calls `recover`, and rejects with `CheckFailure` unless all members then reach the same state. Call it when the
   * program has stopped proposing.
   */
  async check(): Promise<void> {
    this.recover();
    await this.#until('the cluster did not recover', () => this.#problem() ?? this.#compareStates());
  }

  /** Returns the latest events as text, oldest first. */
  story(events: number = STORY_EVENTS): string[] {
    return this.#world.events.story(events);
  }

  /** A hash of all events so far, for checking that two runs are identical. */
  get hash(): string {
    return this.#world.events.hash;
  }

  /** Programs that still run end with an error. */
  close(): void {
    this.#end(new UsageError('this cluster is closed: make a new one with testRaft()'));
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #create(id: string): SimNode {
    const node = new SimNode(this.#world, id, {
      machine: () => this.#checker.watch(id, this.#machineOf(id)),
      peers: () => Object.fromEntries(this.nodes.map((peer) => [peer, addressOf(peer)])),
      joins: () => this.#isFormed && this.#machineOf(id).applyVersion !== undefined,
      wake: () => this.#programs.wake(),
      sleep: (ms) => this.#programs.sleep(ms),
      onSnapshotFailed: (reason) => {
        if (this.#machineOf(id).applyVersion !== undefined)
          this.#break(new CheckFailure('no error', `${id} cannot take a snapshot: ${reason}`));
      },
      onStopped: (error) => {
        if (error.code === 'FLOTILLA_REMOVED') this.#retire(id);
        else this.#break(new CheckFailure('no error', error.message));
      },
    });
    this.#nodes.set(id, node);
    this.#machines.set(id, this.#newestMachine);
    this.#names.add(id);
    return node;
  }

  #retire(id: string): void {
    this.#nodes.get(id)?.retire();
    this.#nodes.delete(id);
  }

  #machineOf(id: string): Machine {
    return this.#machines.get(id) as Machine;
  }

  #versionOf(id: string): number | undefined {
    return this.#nodes.get(id)?.running?.status().applyVersion;
  }

  async #changeMember(
    id: string,
    member: SimNode,
    change: (raft: RaftNode<Command, Result, View>) => Promise<void>,
  ): Promise<void> {
    this.#rebuilds.changing.add(id);
    if (this.#rebuilds.current !== undefined) await this.#rebuilt();
    await this.#call(member, change);
    this.#rebuilds.changing.delete(id);
  }

  /** Waits for the rebuild that a storm has begun. The time does not count towards `withinMs`. */
  #rebuilt(): Promise<void> {
    return this.#until('the cluster did not recover', () => {
      const id = this.#rebuilds.current?.id;
      if (id === undefined) return undefined;
      this.#programs.extend(POLL_MS);
      return this.node(id).status().problem ?? `${id} is still being rebuilt`;
    });
  }

  /** Advances time until there is no problem. One that long outlasts the storms fails the run. */
  async #until(
    failure: string,
    findProblem: () => Promise<string | undefined> | string | undefined,
  ): Promise<void> {
    const { time } = this.#world;
    const startMs = time.monoMs();
    for (;;) {
      const problem = await findProblem();
      if (problem === undefined) return;
      if (time.monoMs() > Math.max(startMs, this.#stormsEndAtMs) + SETTLE_MS)
        throw this.#break(new CheckFailure('liveness', `${failure}: ${problem}`));
      await this.advance(POLL_MS);
    }
  }

  #find(id: string): SimNode {
    const node = this.#nodes.get(id);
    if (node !== undefined) return node;
    throw new UsageError(`there is no node ${id}: this cluster has ${this.nodes.join(', ')}`);
  }

  #anyNode(except?: string): string {
    const ids = this.nodes.filter((id) => id !== except);
    if (ids.length === 0) throw new UsageError(`${except} is the only node: add another first`);
    return ids[this.#random.below(ids.length)] as string;
  }

  #call<T>(node: SimNode, begin: (raft: RaftNode<Command, Result, View>) => Promise<T>): Promise<T> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    return new Promise((resolve, reject) => {
      if (!this.#programs.isRunning) this.#stalled.add((message) => reject(new UsageError(message)));
      node.call((raft) => begin(raft as RaftNode<Command, Result, View>)).then(resolve, reject);
    });
  }

  #members(): string[] {
    const leader = this.leader();
    return leader === undefined
      ? []
      : this.node(leader)
          .status()
          .members.map(({ id }) => id);
  }

  /** Says why the members, or only one of them, cannot serve yet. */
  #problem(only?: string): string | undefined {
    const members = this.#members();
    if (members.length === 0) return 'there is no leader';
    for (const id of members.filter((each) => only === undefined || each === only)) {
      if (!this.#nodes.has(id)) return `${id} has stopped, but is still a member`;
      const { role, problem } = this.node(id).status();
      if (role !== 'leader' && role !== 'follower') return problem ?? `${id} is ${role}`;
    }
    return undefined;
  }

  /** Says why the states cannot be compared yet, and throws if they differ. */
  async #compareStates(): Promise<string | undefined> {
    const read = (id: string) => {
      const node = this.node(id);
      return node.read((view) => ({
        id,
        index: node.status().appliedIndex,
        version: this.#versionOf(id),
        text: stateText(this.#machineOf(id), view, this.#versionOf(id)),
      }));
    };
    const states = await this.run(() => Promise.all(this.#members().map(read))).catch((error) => {
      if (error instanceof RaftError) return error.message;
      throw error;
    });
    if (typeof states === 'string') return states;
    const [first, ...others] = states;
    if (
      first === undefined ||
      others.some(({ index, version }) => index !== first.index || version !== first.version)
    )
      return 'commands are still applied';
    const other = others.find(({ text }) => text !== first.text);
    if (other === undefined) return undefined;
    const story = difference([first.id, first.text], [other.id, other.text]);
    const words = `${first.id} and ${other.id} have different states after command ${first.index}`;
    throw this.#break(new CheckFailure('convergence', words, story));
  }

  #act(words: string, act: () => void): void {
    if (this.#ended !== undefined) throw this.#ended;
    this.#world.events.tell(words);
    try {
      act();
    } catch (error) {
      throw this.#break(error);
    }
  }

  #break(error: unknown): Error {
    return this.#end(explain(error, this.#world));
  }

  #end(error: Error): Error {
    this.#ended ??= error;
    this.#stalled.clear();
    this.#programs.end(this.#ended);
    return this.#ended;
  }
}

limitArguments<Omit<TestRaft<unknown, unknown, unknown>, 'powerCut' | 'partition'>>(TestRaft.prototype, {
  async: { addNode: 1, removeNode: 1, upgrade: 1, run: 2, advance: 1, storm: 1, check: 0 },
  sync: {
    node: 1,
    leader: 0,
    random: 0,
    kill: 1,
    restart: 2,
    wipe: 1,
    shiftClock: 2,
    pause: 1,
    recover: 0,
    story: 1,
    close: 0,
  },
});
