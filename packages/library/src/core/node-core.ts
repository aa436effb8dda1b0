import { BusySet, UsageError, utf8Decode, utf8Encode } from '@flotilla/base';
import { Host, type HostPorts, type HostTuning, isWaitingForUpgrade } from '@flotilla/host';
import { Lane } from '@flotilla/ports';
import type { MapMachine, MemoryMachine, NodeMetrics, ServiceStatus } from '../api.ts';
import { Call, type Done } from './calls.ts';
import { GROUP, machineOf, type NodeContext } from './context.ts';
import { DIVERGED, DivergenceCheck } from './divergence.ts';
import { effectOf, FENCED, messageOf, RaftError, REBUILD_NODE, withNodeAdvice } from './errors.ts';
import { libraryFormats } from './features.ts';
import { entryMessage, LibraryFrame } from './formats.ts';
import { type Guard, guardedPorts } from './guarded-ports.ts';
import { Health } from './health.ts';
import { DEFAULT_TIMEOUT_MS, libraryTuning } from './limits.ts';
import { Bootstrap } from './members/bootstrap.ts';
import { MemberChanges } from './members/changes.ts';
import { MemberVersions } from './members/member-versions.ts';
import { Promotion } from './members/promotion.ts';
import { Reports } from './members/reports.ts';
import { Transfers } from './members/transfers.ts';
import { metricsOf } from './metrics.ts';
import { isAllowedOnFullDisk, Leader } from './proposals/leader.ts';
import { Session } from './proposals/session.ts';
import { Reads } from './reads.ts';
import { type ExportedState, LibraryMachine, type MachineOptions } from './state/machine.ts';
import { mapProgram } from './state/map-program.ts';
import { MemoryProgram } from './state/memory-program.ts';
import { isRemoved, placesOf } from './state/roster.ts';
import { StateSaver } from './state-saver.ts';
import { encodeCommand } from './value-codec.ts';
import { supportedBy } from './versions.ts';

const TICK_MS = 50;
const REPORT_TICKS = 4;
const PROBLEM_TICKS = 100;
const DRAIN_MS = 1_000;
const CALLS_MAX = 100_000;

export type AnyMachine = MapMachine<unknown, unknown> | MemoryMachine<unknown, unknown, unknown, unknown>;

/** The callbacks run inside the host, so they must not run code of the application. */
export interface CoreOptions {
  readonly id: string;
  readonly incarnation: string;
  /** Empty if the directory belongs to no cluster. */
  readonly clusterId: string;
  /** Includes this node, unless it has no port. */
  readonly peers: Readonly<Record<string, string>>;
  readonly join: boolean;
  readonly machine: AnyMachine;
  /** Returns the warnings about the node's options and certificate. */
  readonly warnings: () => readonly string[];
  readonly tuning: Partial<HostTuning> | undefined;
  /** Stores the cluster ID durably, and then calls back. */
  readonly onClusterId: (clusterId: string, done: () => void) => void;
  readonly onApplied: MachineOptions['onApplied'];
  readonly onLeadership: (leads: boolean) => void;
  /** Called once. The error is undefined after `close`. */
  readonly onStopped: (error: RaftError | undefined) => void;
}

/** One node: a host with one replica, and the components around it. All I/O goes through ports. */
export class NodeCore {
  readonly #options: CoreOptions;
  readonly #context: NodeContext;
  readonly #calls = new BusySet<Call>();
  readonly #divergence: DivergenceCheck;
  readonly #leader: Leader;
  readonly #session: Session;
  readonly #reads: Reads;
  readonly #reports: Reports;
  readonly #bootstrap: Bootstrap;
  readonly #changes: MemberChanges;
  readonly #transfers: Transfers;
  readonly #health: Health;
  readonly #saver: StateSaver;
  readonly #counts = { proposalsTotal: 0, readsTotal: 0, timeoutsTotal: 0 };
  #clusterId: string;
  #ticks = 0;
  /** Set by `close`. */
  #closeAtMs: number | undefined;
  #isStopped = false;
  #failure: RaftError | undefined;

  constructor(rawPorts: HostPorts, options: CoreOptions) {
    this.#options = options;
    this.#clusterId = options.clusterId;
    const ports = guardedPorts(rawPorts, this.#guard);
    const host = new Host(ports, {
      machines: (_group, prefix) => this.#createMachine(rawPorts, prefix),
      spares: (_group, data) => isAllowedOnFullDisk(data),
      tuning: { ...libraryTuning, ...options.tuning },
      onFatal: (reason) => this.fail(`${reason}. Check the disk, and then open the node again`),
      onTurnEnd: () => this.#session.advance(),
      onFrame: (id, _lane, kind, body) => this.#onFrame(id, kind, body),
      onPeer: (id, isUp) => (isUp ? this.#reports.sendTo(id) : this.#reports.forget(id)),
      onLeadership: (_replica, leads) => options.onLeadership(leads),
    });
    const context: NodeContext = {
      id: options.id,
      incarnation: options.incarnation,
      peerIds: Object.keys(options.peers).sort(),
      mayFound: !options.join,
      supported: supportedBy(options.machine),
      ports,
      host,
      now: () => ports.clock.monoMs(),
      clusterId: () => this.#clusterId,
      replica: () => host.replica(GROUP.gid),
      openCall: (done) => new Call(this.#calls, context.now() + DEFAULT_TIMEOUT_MS, done),
    };
    this.#context = context;
    this.#divergence = new DivergenceCheck(!('initial' in options.machine));
    this.#reads = new Reads(context);
    this.#reports = new Reports(context, this.#divergence);
    const versions = new MemberVersions(context, this.#reports);
    this.#leader = new Leader(context, versions);
    this.#session = new Session(context, this.#leader);
    this.#bootstrap = new Bootstrap(context, this.#reports, (clusterId, done) =>
      this.#adopt(clusterId, done),
    );
    this.#changes = new MemberChanges(
      context,
      this.#session,
      this.#reports,
      new Promotion(this.#reports, this.#divergence),
    );
    this.#transfers = new Transfers(context, this.#reads);
    this.#saver = new StateSaver(context);
    this.#health = new Health(context, {
      reports: this.#reports,
      bootstrap: this.#bootstrap,
      divergence: this.#divergence,
      session: this.#session,
      warnings: () => [...options.warnings(), ...versions.warnings(), ...this.#leader.clockWarnings()],
    });
  }

  start(): void {
    this.#guard(() => {
      const { id, peers } = this.#options;
      // With version 0, any address that a node has announced itself takes precedence.
      for (const [peer, address] of Object.entries(peers))
        if (peer !== id) this.#context.ports.links.learn(peer, address, 0);
      this.#context.host.start();
      this.#tick();
    })();
  }

  /** Throws if the node accepts no calls. */
  openCall(timeoutMs: number, done: Done): Call {
    if (this.#isStopped || this.#closeAtMs !== undefined) throw this.#closedError();
    if (this.#calls.size >= CALLS_MAX)
      throw new RaftError('FLOTILLA_OVERLOADED', `${CALLS_MAX} calls wait on this node: try again later`);
    return new Call(this.#calls, this.#context.now() + timeoutMs, done);
  }

  // Each of these methods throws if its call cannot begin.

  propose(command: unknown, call: Call): void {
    const encoded = encodeCommand(command, libraryFormats.max);
    this.#checkAgreement();
    this.#counts.proposalsTotal++;
    this.#session.submit(encoded, call);
  }

  read(query: (state: unknown) => unknown, isStale: boolean, call: Call): void {
    if (!isStale) this.#checkAgreement();
    this.#counts.readsTotal++;
    if (isStale) this.#reads.submitStale(query, call);
    else this.#reads.submit(query, call);
  }

  ready(call: Call): void {
    this.#reads.until(() => this.#health.isReady(), call);
  }

  addMember(id: string, address: string, call: Call): void {
    // After losing its disk, such a node would found a second cluster.
    if (this.#context.peerIds.length < 2)
      throw new UsageError(`this node has no peers: open it again with itself and ${id} in peers`);
    this.#changes.add(id, address, call);
  }

  removeMember(id: string, call: Call): void {
    this.#changes.remove(id, call);
  }

  transferLeadership(id: string, call: Call): void {
    this.#transfers.submit(id, call);
  }

  status(): ServiceStatus {
    const status = this.#health.status();
    if (!this.#isStopped) return status;
    const members = status.members.map((each) => ({
      ...each,
      isConnected: each.id === status.id,
      lag: undefined,
    }));
    return { ...status, role: 'closed', leader: undefined, members, problem: this.#failure?.message };
  }

  /** Undefined unless the state is an object in memory that can be encoded. */
  exportState(): ExportedState | undefined {
    const replica = this.#context.replica();
    return replica && machineOf(replica).export();
  }

  metrics(): NodeMetrics {
    return metricsOf(this.#context, this.status(), { openCalls: this.#calls.size, ...this.#counts });
  }

  /** Refuses new calls, and stops once the open ones have finished and another node leads. */
  close(): void {
    this.#closeAtMs ??= this.#context.now() + DRAIN_MS;
  }

  /** Stops at once, because the node can no longer be trusted. */
  fail(reason: string, cause?: unknown): void {
    const message = `node ${this.#options.id} has stopped: ${withNodeAdvice(reason)}`;
    this.#stop(new RaftError('FLOTILLA_NODE_FAILED', message, { cause }));
  }

  /** Stops at once, because the cluster was recovered without this node. */
  fence(): void {
    this.#stop(new RaftError('FLOTILLA_REMOVED', `node ${this.#options.id} has stopped, because ${FENCED}`));
  }

  readonly #guard: Guard =
    (callback) =>
    (...args) => {
      if (this.#isStopped) return;
      try {
        callback(...args);
      } catch (cause) {
        this.fail(messageOf(cause), cause);
      }
    };

  #stop(failure: RaftError | undefined): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#failure = failure;
    this.#context.host.stop();
    if (failure !== undefined)
      this.#context.ports.log.log('error', 'node-stopped', { reason: failure.message, error: failure });
    for (const call of this.#calls) call.reject(this.#closedError(call));
    this.#options.onLeadership(false);
    this.#options.onStopped(failure);
  }

  #closedError(call?: Call): RaftError {
    const message = this.#failure?.message ?? `node ${this.#options.id} is closed: use another node`;
    return new RaftError('FLOTILLA_CLOSED', message, {
      outcome: call?.outcome ?? 'not-applied',
      cause: this.#failure,
    });
  }

  #checkAgreement(): void {
    const { verdict } = this.#divergence;
    if (verdict !== undefined) throw verdict.error;
  }

  #createMachine({ stateStore, hasher, log }: HostPorts, prefix: Uint8Array): LibraryMachine {
    const { machine, onApplied } = this.#options;
    return new LibraryMachine({
      store: stateStore,
      prefix,
      hasher,
      program: programOf(machine, log),
      now: this.#context.now,
      members: () => this.#context.replica()?.members ?? [],
      takeCalls: (sessionId, sequence) => this.#session.takeCalls(sessionId, sequence),
      // Until the raise is durable, a restart needs the code of the former version.
      onRaised: () => this.#context.ports.timers.soon(() => this.#context.host.flushState()),
      log,
      onApplied,
    });
  }

  #adopt(clusterId: string, done: () => void): void {
    const adopted = (): void => {
      this.#clusterId = clusterId;
      this.#context.ports.log.log('info', 'cluster-joined', { clusterId });
      done();
    };
    this.#options.onClusterId(clusterId, this.#guard(adopted));
  }

  #onFrame(from: string, kind: number, body: Uint8Array): void {
    if (kind === LibraryFrame.report) {
      this.#reports.receive(from, body);
      this.#bootstrap.advance();
    } else if (kind === LibraryFrame.forward) this.#onForward(from, body);
    else if (kind === LibraryFrame.forwardRefusal) this.#session.refused(utf8Decode(body));
    else if (kind === LibraryFrame.transfer) this.#transfers.start(utf8Decode(body));
  }

  #onForward(from: string, body: Uint8Array): void {
    const { ports } = this.#context;
    const replica = this.#context.replica();
    // Decoding comes first, because a malformed entry would stop every replica.
    const { raftId } = entryMessage.decode(body);
    if (replica?.storeOf(raftId) !== from) return;
    this.#leader.propose(replica, new Uint8Array(body), (why) =>
      ports.links.send(from, Lane.consensus, LibraryFrame.forwardRefusal, utf8Encode(why), 'normal'),
    );
  }

  #tick(): void {
    const { host, ports, now } = this.#context;
    const failure = this.#checkReplica();
    const isDrained = this.#closeAtMs !== undefined && host.drain() && this.#calls.size === 0;
    if (failure !== undefined || isDrained || now() >= (this.#closeAtMs ?? Number.POSITIVE_INFINITY)) {
      if (failure === undefined) {
        // The next start would not repeat every warning.
        this.#health.logWarnings();
        this.#saver.close();
      }
      this.#stop(failure);
      return;
    }
    ports.timers.set(TICK_MS, () => this.#tick());
    this.#expireCalls();
    this.#connect();
    this.#bootstrap.advance();
    this.#leader.tick();
    this.#changes.tick();
    this.#transfers.tick();
    this.#reads.tick();
    this.#saver.tick();
    this.#session.advance();
    if (++this.#ticks % REPORT_TICKS === 0) this.#reports.sendToAll();
    if (this.#ticks % PROBLEM_TICKS === 0) this.#health.logProblem();
    // Unlike a problem, a warning is not expected during the first seconds.
    if (this.#ticks % PROBLEM_TICKS === 1) this.#health.logWarnings();
  }

  /** Returns the reason why the node must stop, if there is one. */
  #checkReplica(): RaftError | undefined {
    const { id, host } = this.#context;
    const replica = this.#context.replica();
    const [unopened] = host.unopened();
    const broken = unopened?.why ?? replica?.broken;
    if (broken !== undefined) return brokenError(id, broken);
    const view = this.#reports.newestView();
    if (replica === undefined || view === undefined) return undefined;
    if (isRemoved(view, replica.raftId)) {
      this.#changes.onRemoved();
      const advice =
        'To add it again, open it with an empty data directory and join: true, and call addMember';
      return new RaftError('FLOTILLA_REMOVED', `node ${id} was removed from its cluster. ${advice}`);
    }
    this.#divergence.check(replica);
    const { verdict } = this.#divergence;
    if (verdict?.mustStop !== true) return undefined;
    // An operator may still choose this state for a recovery, so it must be stored with its applied index.
    replica.flush();
    // The mark keeps a restart from serving the state again.
    host.quarantine(replica, verdict.error.message);
    return verdict.error;
  }

  /**
   * Connects to the newest members, which a replica that is behind would not accept by itself, and to the listed peers,
   * which may belong to another cluster.
   */
  #connect(): void {
    const { host, ports, peerIds } = this.#context;
    const view = this.#reports.newestView();
    const places = view === undefined ? [] : placesOf(view);
    host.learnMembers(GROUP, places);
    ports.links.want([...peerIds, ...places.map(({ storeId }) => storeId), ...this.#changes.candidates]);
  }

  #expireCalls(): void {
    const nowMs = this.#context.now();
    let problem: string | undefined;
    for (const call of this.#calls) {
      if (call.deadlineMs > nowMs) continue;
      this.#counts.timeoutsTotal++;
      problem ??=
        this.#health.problem() ??
        'check status().warnings, the load and the connections of the nodes, or allow more time';
      const { outcome } = call;
      call.reject(
        new RaftError('FLOTILLA_TIMEOUT', `the call timed out and ${effectOf(outcome)}: ${problem}`, {
          outcome,
        }),
      );
    }
  }
}

export function programOf(machine: AnyMachine, log: HostPorts['log']): MachineOptions['program'] {
  return 'initial' in machine ? new MemoryProgram(machine, log) : mapProgram(machine);
}

function brokenError(id: string, reason: string): RaftError {
  if (reason.startsWith(DIVERGED)) return new RaftError('FLOTILLA_DIVERGED', reason);
  const advice = isWaitingForUpgrade(reason) ? '' : `. ${REBUILD_NODE}`;
  return new RaftError('FLOTILLA_NODE_FAILED', `node ${id} has stopped: ${reason}${advice}`);
}
