import { CorruptionError, type GroupName, type RaftId, type StoreId } from '@flotilla/base';
import type { Clock, PeerIdentity } from '@flotilla/ports';
import type { ConfChange } from '@flotilla/raft';
import type { ReplicaPlace } from '@flotilla/wire';
import { assembleHost, type HostComponents } from './assemble.ts';
import type { BackgroundScheduler } from './background/background-scheduler.ts';
import type { HostOptions, HostPorts } from './host-ports.ts';
import type { LeaderPlacement } from './leadership/placement.ts';
import type { ReplicaWatch, UnopenedReplica } from './replica/registry.ts';
import type { Replica } from './replica/replica.ts';
import type { Proposal, ReadBatch } from './replica/state-machine.ts';
import type { HostStats } from './stats.ts';
import { checkTuning, hostTuning } from './tuning.ts';

/** Runs all replicas of one store in one loop. This class is the public facade; `Turn` describes the loop. */
export class Host {
  readonly #clock: Clock;
  readonly #electionMs: number;
  readonly #components: HostComponents;

  constructor(ports: HostPorts, options: HostOptions) {
    const tuning = { ...hostTuning, ...options.tuning };
    checkTuning(tuning);
    this.#clock = ports.clock;
    this.#electionMs = tuning.electionMs;
    this.#components = assembleHost(ports, options, tuning);
  }

  /** Opens every replica recorded in the log store and starts the loop. */
  start(): void {
    this.#components.start();
  }

  /** Stops all work immediately, without flushing. */
  stop(): void {
    this.#components.stop();
  }

  /**
   * Ensures a call of `onTick` soon after this delay, or earlier. Work that depends on ticks while no replica may be awake must call
   * this when it arrives, and again at each tick until it is done.
   */
  tickAfter(delayMs = 0): void {
    this.#components.ticks.tickAfter(delayMs);
  }

  /** Starts making the applied state durable now. `Replica.durableIndex` shows when it is. */
  flushState(): void {
    this.#components.applier.flush();
  }

  replicas(): Iterable<Replica> {
    return this.#components.registry.all();
  }

  /** Returns a watch, with which a driver can poll the replicas and skip the quiesced ones. */
  watch(): ReplicaWatch {
    return this.#components.registry.watch();
  }

  replica(gid: number): Replica | undefined {
    return this.#components.registry.get(gid);
  }

  /** Replicas that are recorded in the log store but could not be opened. */
  unopened(): Iterable<UnopenedReplica> {
    return this.#components.registry.unopened();
  }

  peer(storeId: StoreId): PeerIdentity | undefined {
    return this.#components.peers.get(storeId);
  }

  connectedPeers(): Iterable<PeerIdentity> {
    return this.#components.peers.values();
  }

  stats(): HostStats {
    return this.#components.stats();
  }

  /**
   * Creates a replica that a config assigns to this store incarnation. It starts from the group's initial membership. A
   * replica added later neither votes nor campaigns until the log gives it a role. `done` receives undefined, or the
   * reason for a refusal, such as a Raft ID that was used before.
   */
  create(
    group: GroupName,
    raftId: RaftId,
    initialMembers: readonly ReplicaPlace[],
    done: (refused: string | undefined) => void,
  ): void {
    this.#components.lifecycle.create(group, raftId, initialMembers, done);
  }

  /**
   * Permanently removes a replica with its log and state. `done` is called once the removal is durable, or with the
   * reason why the call must be retried. A later replica of the group on this store needs a higher Raft ID;
   * `lastRaftId` is used if the ID of the removed one is unreadable.
   */
  destroy(group: GroupName, done: (refused: string | undefined) => void, lastRaftId = 0): void {
    this.#components.lifecycle.destroy(group, lastRaftId, done);
  }

  /** Deletes the former state of the replicas whose rebuild is complete. To be called when `listedVoter` may have changed. */
  releaseReplacedState(): void {
    this.#components.registry.releaseReplacedState();
  }

  /** Adds the proposal to the next batch, or rejects it immediately. */
  propose(replica: Replica, proposal: Proposal): void {
    this.#components.proposer.propose(replica, proposal);
  }

  /** Delays the replica's later proposals until they are released. They still count against the admission limits. */
  holdProposals(replica: Replica): void {
    replica.proposals.hold();
  }

  releaseProposals(replica: Replica): void {
    if (!replica.proposals.release()) return;
    replica.quiet.end();
    this.#components.scheduler.schedule(replica);
  }

  /** Serves a linearizable read: on the leader, or on any replica through the leader's read index. */
  read(replica: Replica, batch: ReadBatch): void {
    replica.quiet.admit(batch);
    if (this.#components.reads.add(replica, batch)) this.#components.scheduler.requestTurn();
  }

  /** Wakes the group if it has quiesced, so that its leader either resumes heartbeats or is replaced. */
  wake(replica: Replica): void {
    this.#components.waker.wake(replica);
  }

  /** Upper bound on the age of the replica's state, for stale reads. It holds even if the machine was suspended. */
  stalenessMs(replica: Replica): number {
    const { stalls } = this.#components;
    stalls.observe();
    const now = this.#clock.monoMs();
    const ageMs = replica.stalenessMs(now);
    return ageMs < now - stalls.steppedAt ? ageMs : Number.POSITIVE_INFINITY;
  }

  /** Serves a read immediately from the locally applied state. */
  readNow(replica: Replica, batch: ReadBatch): void {
    this.tickAfter();
    this.attempt(replica, () => {
      batch.evaluate();
      batch.deliver();
    });
    if (replica.broken !== undefined) batch.refused({ kind: 'not-leader' });
  }

  /** Runs work on the state of a replica. If that state is corrupt, only this replica stops. */
  attempt(replica: Replica, work: () => void): void {
    if (replica.broken === undefined) this.#components.runner.guard(replica, work);
  }

  /** Stops a corrupt replica until the store restarts. */
  suspend(replica: Replica, reason: string): void {
    this.#components.lifecycle.suspend(replica, new CorruptionError(reason));
  }

  /** Stops a running or suspended replica permanently. The mark is durable with the next state commit. */
  quarantine(replica: Replica, reason: string): void {
    this.#components.lifecycle.quarantine(replica, new CorruptionError(reason));
  }

  /** Records the members that the newest config lists; see `Membership.learn`. */
  learnMembers(
    group: GroupName,
    places: readonly ReplicaPlace[],
    readReplicas?: readonly ReplicaPlace[],
  ): void {
    this.#components.registry.find(group)?.membership.learn(places, readReplicas);
  }

  /** Proposes a membership change. The caller learns the outcome from the applied membership. */
  changeMembers(replica: Replica, change: ConfChange): void {
    this.#components.runner.act(replica, () => replica.raft.proposeConfChange(change));
  }

  /** Whether the disk is full, so that local leaders reject writes. */
  get isShortOfRoom(): boolean {
    return this.#components.disks.isFull;
  }

  /** Whether the reserve of the disk is used up too, so that commits may wait for space. */
  get isDiskExhausted(): boolean {
    return this.#components.disks.isExhausted;
  }

  /** Whether the disk of this store, or of another member of the group, is full. Read replicas do not count. */
  hasFullDisk({ members, membership }: Replica): boolean {
    const { disks } = this.#components;
    return (
      disks.isFull ||
      members.some(({ raftId, storeId }) => disks.isFullAt(storeId) && !membership.isReadReplica(raftId))
    );
  }

  /** Whether the replica is a serving leader that a quorum has just confirmed, so that proposals should commit soon. */
  isSureToLead(replica: Replica): boolean {
    replica.quiet.end();
    return this.#components.reads.reader.isSureToLead(replica);
  }

  /** Schedules all background work of the store. */
  get background(): BackgroundScheduler {
    return this.#components.background;
  }

  get isSendingSnapshot(): boolean {
    return this.#components.sender.active > 0;
  }

  get placement(): LeaderPlacement {
    return this.#components.placement;
  }

  /** Starts a leadership transfer regardless of the placement policy. */
  transferLeader(replica: Replica, to: RaftId): void {
    this.#components.transfers.start(replica, to);
  }

  /** Drops the messages of the replica's leader for three election timeouts. If a quorum does so, it elects another. */
  ignoreLeader(replica: Replica): void {
    const untilMs = this.#clock.monoMs() + 3 * this.#electionMs;
    replica.failover.ignored = { raftId: replica.raft.leaderId, untilMs };
    this.wake(replica);
  }

  /** Announces a planned stop and transfers all leaderships away. Repeat until it returns true. */
  drain(): boolean {
    return this.placement.drain();
  }
}
