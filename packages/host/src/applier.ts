import { type Entry, Histogram, type Message, must } from '@flotilla/base';
import {
  type CommitUrgency,
  type DiskSpace,
  type LogStore,
  neverRare,
  type RareBranches,
  type StateStore,
} from '@flotilla/ports';
import type { Committer } from './committer.ts';
import type { Replica } from './replica.ts';
import type { HostTuning } from './tuning.ts';

/** How far a replica had applied, and on which state. */
interface Stand {
  readonly generation: number;
  readonly index: number;
}

interface StateCommit {
  readonly since: number;
  /** Of the entries that it holds. */
  readonly bytes: number;
  /** What is durable when it is answered. Undefined if a later commit tells that. */
  stands: Map<Replica, Stand> | undefined;
}

/**
 * Applies what was committed, in slices, and makes the state durable behind it. Replies do not wait for that:
 * what a crash takes is applied again from the log. So the log is kept up to what the state has durable.
 *
 * Machines keep in memory what many commands change (session rows, counters of shards). It is written back once for
 * all slices of one state transaction: those are few, at each tick and at every so-many-th entry of a log. The latter
 * stands at the same indexes on all replicas, so that there are moments at which their stored states can be compared.
 */
export class Applier {
  /** One slice of one group. */
  readonly applyMs: Histogram = new Histogram();
  /** From handing a commit of the state to the disk until it is durable. */
  readonly syncMs: Histogram = new Histogram();
  readonly #logStore: LogStore;
  readonly #stateStore: StateStore;
  readonly #disk: Pick<DiskSpace, 'vacantBytes'>;
  readonly #tuning: HostTuning;
  readonly #committer: Committer;
  readonly #guard: (replica: Replica, work: () => void) => void;
  readonly #applied: (replica: Replica) => void;
  readonly #onApplied: ((replica: Replica, entry: Entry) => void) | undefined;
  readonly #resume: () => void;
  readonly #failed: (cause: Error) => void;
  readonly #now: () => number;
  readonly #replicas: () => Iterable<Replica>;
  readonly #rare: RareBranches;
  readonly #queue = new Set<Replica>();
  /** Followers that join the queue when the next acknowledgements have left, theirs or earlier ones. */
  readonly #held = new Set<Replica>();
  /** Applied something that their memory has not written back. */
  readonly #unwritten = new Set<Replica>();
  /** Applied something since the last state commit, which took so many bytes of entries. */
  readonly #uncommitted = new Set<Replica>();
  #bytesOpen = 0;
  /** Applied and not durable, those of the open transaction included. */
  #bytesPending = 0;
  /** They are answered in order. */
  readonly #unanswered: StateCommit[] = [];
  #answeredAt = 0;
  /** When the store was last seen to keep them from its disk. */
  #gatheredAt = 0;
  /** Since when each has waited in the queue without room, until it has applied what was committed then. */
  readonly #waits = new Map<Replica, { readonly since: number; readonly index: number }>();
  #stopped = false;

  constructor(options: {
    readonly logStore: LogStore;
    readonly stateStore: StateStore;
    readonly disk: Pick<DiskSpace, 'vacantBytes'>;
    readonly tuning: HostTuning;
    readonly committer: Committer;
    /** Runs the work; a fault of the replica's own data stops that replica and nothing else. */
    readonly guard: (replica: Replica, work: () => void) => void;
    /** The core of the replica was told: it may have more to hand out. */
    readonly applied: (replica: Replica) => void;
    readonly onApplied: ((replica: Replica, entry: Entry) => void) | undefined;
    /** There is room again, or work left: a turn is due. */
    readonly resume: () => void;
    readonly failed: (cause: Error) => void;
    readonly now: () => number;
    readonly replicas: () => Iterable<Replica>;
    readonly rare?: RareBranches | undefined;
  }) {
    this.#logStore = options.logStore;
    this.#stateStore = options.stateStore;
    this.#disk = options.disk;
    this.#tuning = options.tuning;
    this.#committer = options.committer;
    this.#guard = options.guard;
    this.#applied = options.applied;
    this.#onApplied = options.onApplied;
    this.#resume = options.resume;
    this.#failed = options.failed;
    this.#now = options.now;
    this.#replicas = options.replicas;
    this.#rare = options.rare ?? neverRare;
    this.#stateStore.beforeCommit(() => this.#writeBack());
  }

  /** Queues committed entries from the Raft core. */
  enqueue(replica: Replica, message: Message): void {
    replica.applyQueue.push(message);
    this.add(replica);
  }

  /**
   * A busy follower learns of a commit with the next entries. All writers wait for those to be durable, so they go to the
   * disk first, and it applies while its leader works on the acknowledgement. Its reads pay for that with one sync.
   */
  add(replica: Replica): void {
    if (replica.isLeader || !this.#committer.hasJustTaken(replica)) this.#queue.add(replica);
    else this.#held.add(replica);
  }

  /** A log commit has been acknowledged. */
  releaseHeld(): void {
    if (this.#held.size === 0) return;
    for (const replica of this.#held) this.#queue.add(replica);
    this.#held.clear();
    this.#resume();
  }

  /** Nothing of this replica is applied any more. What it applied takes up room until the next commit all the same. */
  drop(replica: Replica): void {
    this.#dequeue(replica);
    this.#held.delete(replica);
    // A crash may bring back one that is about to go: its records must not be durable without what belongs to them.
    if (this.#unwritten.delete(replica) && replica.broken === undefined)
      this.#guard(replica, () => replica.flush());
    replica.applyQueue.length = 0;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Applied and not durable yet. */
  get bytesPending(): number {
    return this.#bytesPending;
  }

  /**
   * For how long a state commit has been waiting and none was answered, ms; 0 if none waits. Several may wait for one
   * another where there is much to write, and a disk that gets on with them is not stuck. Nor is one that was not asked.
   */
  pendingMs(now: number): number {
    const since = this.#unanswered[0]?.since;
    return since === undefined ? 0 : now - Math.max(since, this.#answeredAt, this.#gatheredAt);
  }

  /** The disk of the state has held its entries up for long, and still does: more of them might not be answered in time. */
  isBehind(replica: Replica): boolean {
    const since = this.#waits.get(replica)?.since;
    return since !== undefined && !this.hasRoom && this.#now() - since > this.#tuning.applyWaitMsMax;
  }

  /** True if a slice could be applied now. */
  get hasWork(): boolean {
    return this.#queue.size > 0 && this.hasRoom;
  }

  /** False while the state has to make something durable before it takes more. */
  get hasRoom(): boolean {
    const { replayBytesMax, stateBytesPendingMax } = this.#tuning;
    if (this.#stateStore.isCongested === true) return false;
    // Small entries may have written much.
    return this.#bytesPending < replayBytesMax && this.#stateStore.pendingBytes < stateBytesPendingMax;
  }

  /** One slice over all groups that have something, bounded in bytes and time. Returns what is left of `msMax`. */
  run(msMax: number): number {
    if (!this.hasWork || this.#rare.take('apply-later')) return msMax;
    const isOne = this.#rare.take('apply-one-group');
    let bytes = 0;
    let begunAt = this.#now();
    const stopAt = begunAt + msMax;
    const isOver = (): boolean => !this.hasRoom || this.#now() > stopAt;
    for (const replica of [...this.#queue]) {
      if (bytes >= this.#tuning.applyBytesPerTurn || (bytes > 0 && (isOne || isOver()))) break;
      // Whoever is not done with its message comes last the next time.
      this.#queue.delete(replica);
      this.#queue.add(replica);
      this.#guard(replica, () => {
        bytes += this.#applyOne(replica, () => isOver() || this.#rare.take('apply-in-parts'));
      });
      const endedAt = this.#now();
      replica.applyMs += endedAt - begunAt;
      this.applyMs.observe(endedAt - begunAt);
      begunAt = endedAt;
      if (replica.applyQueue.length === 0 || replica.broken !== undefined) this.#queue.delete(replica);
      // An empty queue says less: a core hands out a backlog piece by piece.
      const wait = this.#waits.get(replica);
      if (wait !== undefined && replica.applied.index >= wait.index) this.#waits.delete(replica);
    }
    // Without room nothing more is applied, and only what is durable makes room.
    if (!this.hasRoom) this.#commit('soon');
    else if (this.#rare.take('state-commit-at-once')) this.commit();
    return stopAt - this.#now();
  }

  /** Everything that the replica was handed: its state is about to be replaced as a whole. */
  finish(replica: Replica): void {
    const begunAt = this.#now();
    while (replica.applyQueue.length > 0) this.#applyOne(replica);
    replica.applyMs += this.#now() - begunAt;
    this.#dequeue(replica);
    if (this.#uncommitted.has(replica)) this.commit();
  }

  #dequeue(replica: Replica): void {
    this.#queue.delete(replica);
    this.#waits.delete(replica);
  }

  /** One storage message of the replica, or its part before an entry at which `isOver` says so. Returns its bytes. */
  #applyOne(replica: Replica, isOver: () => boolean = () => false): number {
    const message = replica.applyQueue.shift();
    if (message === undefined) return 0;
    let bytes = 0;
    for (const [at, entry] of message.entries.entries()) {
      if (at > 0 && isOver()) {
        replica.applyQueue.unshift({ ...message, entries: message.entries.slice(at) });
        return bytes;
      }
      this.#unwritten.add(replica);
      this.#uncommitted.add(replica);
      replica.applyEntry(entry);
      bytes += entry.data.length;
      this.#bytesOpen += entry.data.length;
      this.#bytesPending += entry.data.length;
      this.#onApplied?.(replica, entry);
      if (entry.index % this.#tuning.stateCommitEntries === 0) this.commit();
    }
    for (const response of message.responses) replica.raft.step(response);
    this.#applied(replica);
    return bytes;
  }

  /** Part of every state transaction, whoever ends it: records without what belongs to them must not become durable. */
  #writeBack(): void {
    let begunAt = this.#now();
    for (const replica of this.#unwritten) {
      this.#unwritten.delete(replica);
      if (replica.broken === undefined) this.#guard(replica, () => replica.flush());
      const endedAt = this.#now();
      replica.applyMs += endedAt - begunAt;
      begunAt = endedAt;
    }
  }

  /** At each heartbeat. */
  tick(now: number): void {
    if (this.#stateStore.isGathering === true) this.#gatheredAt = now;
    if (this.#queue.size > 0 && !this.hasRoom) {
      for (const replica of this.#queue)
        if (!this.#waits.has(replica))
          this.#waits.set(replica, { since: now, index: replica.raft.commitIndex });
    }
    this.commit();
  }

  /** Ends the state transaction, if anything was applied since the last one. */
  commit(): void {
    if (this.#uncommitted.size === 0) return;
    // Entries that write little, such as failed conditions, use up the room without the store knowing.
    const isFilling = this.#bytesPending >= this.#tuning.replayBytesMax / 2;
    const isAwaited = [...this.#uncommitted].some((replica) => replica.awaitsDurable);
    this.#commit(isFilling || isAwaited ? 'timely' : 'relaxed');
  }

  /** One that is wanted soon takes along what was committed before, also if there is nothing new. */
  #commit(urgency: CommitUrgency): void {
    const stands = this.#takeGathered() ?? new Map<Replica, Stand>();
    for (const replica of this.#uncommitted) {
      stands.set(replica, { generation: replica.generation, index: replica.applied.index });
    }
    this.#uncommitted.clear();
    this.#unanswered.push({ since: this.#now(), bytes: this.#bytesOpen, stands });
    this.#bytesOpen = 0;
    this.#stateStore.commit((failure) => this.#answered(failure), urgency);
  }

  /** A thousand commits may be answered at once: then the last one speaks for all, and each log is compacted once. */
  #takeGathered(): StateCommit['stands'] {
    const last = this.#unanswered.at(-1);
    if (last === undefined || this.#stateStore.isGathering !== true) return undefined;
    const { stands } = last;
    last.stands = undefined;
    return stands;
  }

  #answered(failure: Error | undefined): void {
    if (this.#stopped) return;
    if (failure !== undefined) {
      this.#failed(failure);
      return;
    }
    const { since, bytes, stands } = must(this.#unanswered.shift(), 'the commit that is answered');
    this.#bytesPending -= bytes;
    this.#answeredAt = this.#now();
    this.syncMs.observe(this.#answeredAt - Math.max(since, this.#gatheredAt));
    if (stands !== undefined) this.#durable(stands);
    this.#committer.start();
    if (this.#queue.size > 0) this.#resume();
  }

  #durable(stands: ReadonlyMap<Replica, Stand>): void {
    const keepBytes = this.#keepBytes();
    for (const [replica, { generation, index }] of stands) {
      if (replica.generation !== generation || replica.broken !== undefined) continue;
      replica.durableIndex = Math.max(replica.durableIndex, index);
      this.#guard(replica, () => {
        replica.machine.durable(index);
        this.#compact(replica, keepBytes);
      });
    }
  }

  /** The limit of one log. */
  #keepBytes(): number {
    const { logKeepBytes, logsKeepBytes } = this.#tuning;
    const sizes = [...this.#replicas()].map(({ group }) => this.#logStore.bytes(group));
    const isTooMuch = sizes.reduce((sum, bytes) => sum + bytes, 0) > logsKeepBytes;
    return isTooMuch ? Math.min(logKeepBytes, logsKeepBytes / sizes.length) : logKeepBytes;
  }

  /**
   * The limit of a log that members need behind their snapshots. It grows with those, so that one of any size is followed by
   * the log as long as it is sent faster than the group writes. Its file never shrinks: it leaves the disk more than it takes.
   */
  #holdBytes({ retention }: Replica): number {
    const { logHoldBytes, diskFullBytes } = this.#tuning;
    return Math.min(logHoldBytes + retention.largestSnapshotBytes, this.#disk.vacantBytes() - diskFullBytes);
  }

  /**
   * Cuts a log that grew beyond its limit to half of that, never past what the state has made durable, nor, unless it
   * grew beyond all measure, past what members still need behind a snapshot.
   */
  #compact(replica: Replica, keepBytes: number): void {
    const isEarly = this.#rare.take('log-compacted-early');
    const bytes = this.#logStore.bytes(replica.group);
    if (!isEarly && bytes <= keepBytes) return;
    const { first, last } = this.#logStore.span(replica.group);
    const kept = isEarly ? 0 : Math.ceil(((last - first) * keepBytes) / (2 * bytes));
    const heldFrom = replica.retention.droppableTo(replica, last - kept);
    // What an earlier stream has held does not count against the next one.
    const isHeld = !isEarly && bytes * (last - heldFrom) <= this.#holdBytes(replica) * (last - first + 1);
    const most = isHeld ? heldFrom : last - kept;
    // The core may know of less than what is durable, while a message is applied in parts, and still reads from there.
    const compactTo = Math.min(replica.durableIndex, replica.raft.appliedIndex, most);
    if (compactTo < first) return;
    this.#committer.add({ replica, write: { group: replica.group, compactTo }, responses: [] });
  }
}
