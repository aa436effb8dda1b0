import type { Message, RaftId, StoreId } from '@flotilla/base';
import { type LogSink, neverRare, type RareBranches } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import { AppendPacer } from './append-pacer.ts';
import { Applier } from './applier.ts';
import { Arrivals } from './arrivals.ts';
import { type AppendWork, Committer } from './committer.ts';
import { Departures } from './departures.ts';
import { DiskRoom } from './disk-room.ts';
import { DiskWaits } from './disk-waits.ts';
import { Failover } from './failover.ts';
import type { HostFigures } from './figures.ts';
import { HandAway } from './hand-away.ts';
import type { HostOptions, HostPorts } from './host-ports.ts';
import { Rounds } from './lease.ts';
import { Mail } from './mail.ts';
import { Notice } from './notice.ts';
import { Outbox } from './outbox.ts';
import { Quiescence } from './quiescence.ts';
import { ReadDesk } from './read-desk.ts';
import { LeaseReader } from './reads.ts';
import type { Replica } from './replica.ts';
import { ReplicaShelf } from './shelf.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import { SnapshotSender } from './snapshot-sender.ts';
import { StallGuard } from './stall-guard.ts';
import type { HostTuning } from './tuning.ts';
import { Witness } from './witness.ts';

/** What the parts ask of the loop that drives them. */
export interface HostHooks {
  /** Runs work on a replica's core, from outside of a turn. */
  readonly act: (replica: Replica, work: () => void) => void;
  /** Runs the work; a fault of the replica's own data stops that replica and nothing else. */
  readonly guard: (replica: Replica, work: () => void) => void;
  /** The core of the replica may have something ready. */
  readonly touch: (replica: Replica) => void;
  readonly wake: () => void;
  readonly stepCore: (replica: Replica, message: Message) => void;
  readonly offerStaged: (replica: Replica, message: Message) => void;
  readonly durable: (work: readonly AppendWork[]) => void;
  readonly fatal: (what: string, cause: Error | undefined) => void;
  readonly transfer: (replica: Replica, to: RaftId) => void;
  /** Of a store that is connected now. */
  readonly incarnationOf: (storeId: StoreId) => string | undefined;
}

/** The parts of a host, made and joined. What they do together in a turn is the host's. */
export class HostParts {
  readonly stalls: StallGuard;
  readonly rounds: Rounds = new Rounds();
  readonly outbox: Outbox;
  readonly pacer: AppendPacer;
  readonly shelf: ReplicaShelf;
  readonly committer: Committer;
  readonly failover: Failover;
  readonly reads: ReadDesk;
  readonly arrivals: Arrivals;
  readonly applier: Applier;
  readonly sender: SnapshotSender;
  readonly departures: Departures;
  readonly handAway: HandAway;
  readonly room: DiskRoom;
  readonly diskWaits: DiskWaits;
  /** All that stores tell each other about their disks. */
  readonly troubles: readonly Notice[];
  readonly receiver: SnapshotReceiver;
  readonly mail: Mail;
  readonly quiescence: Quiescence;
  readonly witness: Witness;
  readonly rare: RareBranches;
  readonly #slowState: Notice;
  readonly #log: LogSink;
  readonly #promiseMs: number;
  readonly #now: () => number;

  constructor(ports: HostPorts, options: HostOptions, tuning: HostTuning, hooks: HostHooks) {
    const now = (): number => ports.clock.monoMs();
    const { rare = neverRare } = ports;
    this.rare = rare;
    this.#promiseMs = tuning.promiseMs;
    this.#now = now;
    this.#log = ports.log;
    this.witness = new Witness(ports.clock);
    this.stalls = new StallGuard(ports.clock, tuning);
    this.room = new DiskRoom(ports.disk, ports.links, tuning, now);
    this.diskWaits = new DiskWaits(tuning);
    this.#slowState = new Notice(ports.links, now, FrameKind.stateSlow, FrameKind.stateQuick);
    this.troubles = [this.room.shortage, this.#slowState];
    this.outbox = new Outbox(ports.links, this.rounds, tuning.frameBytes, now, rare);
    this.pacer = new AppendPacer(ports.links, tuning, hooks.act, now, rare);
    this.shelf = new ReplicaShelf(ports, options, tuning, this.pacer, hooks.fatal);
    this.committer = new Committer({
      logStore: ports.logStore,
      tuning,
      timers: ports.timers,
      now,
      durable: hooks.durable,
      failed: (cause) => hooks.fatal('a log commit failed', cause),
      rare,
    });
    this.failover = new Failover({
      timers: ports.timers,
      random: ports.random,
      tuning,
      now,
      act: hooks.act,
      rare,
    });
    const reader = new LeaseReader({
      tuning,
      now,
      observe: () => {
        this.stalls.observe();
        return this.stalls.barrier;
      },
      guard: hooks.guard,
      rare,
    });
    this.reads = new ReadDesk(reader, tuning, rare);
    this.quiescence = new Quiescence(ports.links, tuning, rare);
    this.arrivals = new Arrivals({
      clock: ports.clock,
      disk: ports.disk,
      spares: options.spares,
      links: ports.links,
      shelf: this.shelf,
      failover: this.failover,
      tuning,
      rounds: this.rounds,
      quiescence: this.quiescence,
      incarnationOf: hooks.incarnationOf,
      stepCore: hooks.stepCore,
      rare,
    });
    this.applier = new Applier({
      logStore: ports.logStore,
      stateStore: ports.stateStore,
      disk: ports.disk,
      tuning,
      committer: this.committer,
      guard: hooks.guard,
      applied: hooks.touch,
      onApplied: options.onApplied,
      resume: hooks.wake,
      failed: (cause) => hooks.fatal('a commit of the state failed', cause),
      replicas: () => this.shelf.all(),
      now,
      rare,
    });
    const snapshots = {
      links: ports.links,
      stateStore: ports.stateStore,
      hasher: ports.hasher,
      tuning,
      log: ports.log,
      now,
      rare,
    };
    this.sender = new SnapshotSender({
      ...snapshots,
      reported: hooks.touch,
      guard: hooks.guard,
    });
    this.departures = new Departures(this.outbox, this.sender, reader, tuning.noticeMs, now, rare);
    this.handAway = new HandAway({
      tuning,
      links: ports.links,
      troubles: this.troubles,
      log: ports.log,
      now,
      transfer: hooks.transfer,
    });
    this.receiver = new SnapshotReceiver({
      ...snapshots,
      find: (offer, storeId) => {
        const replica = this.arrivals.hearing(offer.group, offer.from, storeId);
        return replica?.raftId === offer.to ? replica : undefined;
      },
      disk: ports.disk,
      complete: hooks.offerStaged,
      guard: hooks.guard,
      failed: (cause) => hooks.fatal('a commit of the state failed', cause),
    });
    this.mail = new Mail({
      bytesMax: tuning.inboxBytesMax,
      log: ports.log,
      arrivals: this.arrivals,
      receiver: this.receiver,
      sender: this.sender,
      onFrame: options.onFrame,
      rare,
    });
  }

  figures(): HostFigures {
    const { witness, committer, applier, reads, mail, sender, receiver, shelf } = this;
    const { electionsStarted, electionsWon, leaderChanges, electionMs, commitMs } = witness;
    const now = this.#now();
    return {
      leaseReads: reads.reader.leaseReads,
      indexReads: reads.reader.indexReads,
      ...{ electionsStarted, electionsWon, leaderChanges, electionMs, commitMs },
      logSyncMs: committer.syncMs,
      stateSyncMs: applier.syncMs,
      applyMs: applier.applyMs,
      logPendingMs: committer.pendingMs(now),
      statePendingMs: applier.pendingMs(now),
      isStateSlow: this.diskWaits.isStateSlow,
      inboxBytes: mail.inbox.bytes,
      inboxDropped: mail.inbox.dropped,
      uncommittedBytes: shelf.budget.bytes,
      stateBytes: applier.bytesPending,
      snapshotsSending: sender.active,
      snapshotsReceiving: receiver.active,
      snapshotsSent: sender.sent,
      snapshotsInstalled: shelf.installed,
      snapshotsFailed: sender.failed,
    };
  }

  /** What is the matter with the disks of this store, if anything. */
  tellTroubles(peers: readonly StoreId[]): void {
    this.room.shortage.tell(peers, this.room.isShort);
    this.#slowState.tell(peers, this.diskWaits.isStateSlow);
  }

  /** At each tick: hands away what a slow disk holds up. Returns why the process has to end, if it has. */
  watchDisks(now: number): string | undefined {
    const { committer, applier, diskWaits, handAway, shelf } = this;
    const wasSlow = diskWaits.isStateSlow;
    diskWaits.tick(now, { log: committer.pendingMs(now), state: applier.pendingMs(now) }, applier.hasRoom);
    const { whyStuck, slowMs, isStateSlow } = diskWaits;
    if (whyStuck !== undefined) return whyStuck;
    if (isStateSlow && !wasSlow) this.#log.log('warn', 'slow-state', {});
    if (wasSlow && !isStateSlow) this.#log.log('info', 'slow-state-over', {});
    handAway.watch(slowMs, shelf.all());
    if (!isStateSlow && applier.hasRoom) return undefined;
    for (const replica of shelf.all()) {
      // Votes go by the log, so one may be elected that serves nobody before it has worked off a long backlog.
      if (replica.isLeader && (isStateSlow || (!replica.isServing && applier.isBehind(replica))))
        handAway.one(replica, 'none');
    }
    return undefined;
  }

  /** What that store said over a link that is gone, and what waited for that link, counts no more. */
  forget(storeId: StoreId): void {
    this.handAway.dropped(storeId);
    for (const trouble of this.troubles) trouble.dropped(storeId);
    this.outbox.drop(storeId);
    this.pacer.drop(storeId);
  }

  /** A turn left something to the next one. */
  wantsAnotherTurn(): boolean {
    return this.reads.hasMore || this.mail.hasMore || this.rare.take('turn-once-more');
  }

  /** How long a store that starts supports nobody, ms: a promise from before may still hold. */
  holdBackMs(): number {
    return this.#promiseMs * (this.rare.take('hold-back-longer') ? 2 : 1);
  }

  /** Ticks of one core at a tick of the store. */
  ticks(): number {
    if (this.rare.take('tick-missed')) return 0;
    return this.rare.take('tick-twice') ? 2 : 1;
  }
}
