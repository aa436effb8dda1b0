import {
  APPEND_THREAD,
  APPLY_THREAD,
  assert,
  type Entry,
  type HardState,
  type Message,
  MessageKind,
  type RaftId,
  type SnapshotMeta,
} from '@flotilla/base';
import type { Core, ReadState } from '../core.ts';
import type { Role } from '../describe.ts';
import { step } from '../dispatch.ts';
import { entriesBytes } from '../log/storage.ts';
import { type Draft, draft } from '../messages.ts';

/** Volatile state reported to the host. */
interface SoftState {
  /** 0 while unknown. */
  readonly leaderId: RaftId;
  readonly role: Role;
}

/**
 * The work that the host must do. Each item is returned only once. **Safety depends on the order below.**
 *
 * Synchronous mode (`asyncStorageWrites: false`): do these steps, then call `advance()`.
 *
 * 1. Persist `hardState`, `entries` and `snapshot`. Unless the write is atomic, persist the entries last.
 *    `entries` replace the log from their first index on.
 * 2. Only then send `messages`, whose votes and acknowledgements depend on step 1.
 * 3. Apply `snapshot`, then `committedEntries` in order. They may overlap `entries`, so step 1 must come
 *    first. Call `applyConfChange` for each conf change.
 *
 * Asynchronous mode (`asyncStorageWrites: true`): send all `messages` immediately, in order. Messages to the
 * two storage threads are requests that repeat the other fields.
 *
 * 1. `storageAppend` to {@link APPEND_THREAD} carries term, vote and commit (unless all zero), `entries` and
 *    `snapshot`. Persist requests in order. Deliver a request's `responses` only once it is durable,
 *    including those to this node, which go through `step`.
 * 2. `storageApply` to {@link APPLY_THREAD}: apply its entries, then step its response. Process requests in
 *    order. The two threads are not ordered relative to each other. If a snapshot was installed meanwhile,
 *    skip the entries up to its index, including conf changes, but still step the response.
 * 3. All other messages promise no durability and may be sent before any write.
 */
export interface Ready {
  /** Set if it changed. Nothing to persist. */
  readonly softState: SoftState | undefined;
  /** Set if it changed. Persist it before sending, or the node could vote twice after a crash. */
  readonly hardState: HardState | undefined;
  /** Entries to persist, replacing the log from their first index on. */
  readonly entries: readonly Entry[];
  /** A snapshot to persist. It replaces the log and the state. */
  readonly snapshot: SnapshotMeta | undefined;
  /** Entries to apply in order. They stay committed even if this node loses leadership. */
  readonly committedEntries: readonly Entry[];
  /** Reads that may be answered once the state has applied `index`. */
  readonly readStates: readonly ReadState[];
  /** Messages to send in order, following the rules above. */
  readonly messages: readonly Message[];
  /**
   * True if `hardState` and `entries` must be synced; a `snapshot` always must. A change to the commit index
   * alone needs no sync, but no later write may survive a crash without it. A node with a second conf change
   * in its log must know that the first is committed, or it could campaign in a configuration two changes
   * old, whose quorums need not intersect the current ones.
   */
  readonly mustSync: boolean;
}

const NO_READ_STATES: readonly ReadState[] = [];

/** Builds each Ready and tracks what has already been returned. */
export class ReadyMaker {
  readonly #core: Core;
  readonly #async: boolean;
  #leaderId: RaftId;
  #role: Role;
  #term: number;
  #vote: RaftId;
  #commit: number;
  /** Synchronous mode: self-addressed responses for `advance` to step. */
  #onAdvance: Message[] = [];
  #advanceDue = false;

  constructor(core: Core) {
    this.#core = core;
    this.#async = core.config.asyncStorageWrites;
    this.#leaderId = core.leaderId;
    this.#role = core.role;
    this.#term = core.term;
    this.#vote = core.vote;
    this.#commit = core.log.committed;
  }

  hasReady(): boolean {
    const core = this.#core;
    return (
      core.outbox.length > 0 ||
      core.outboxAfterAppend.length > 0 ||
      this.#softStateChanged() ||
      this.#hardStateChanged() ||
      core.log.unstable.hasNextEntries() ||
      core.log.unstable.nextSnapshot() !== undefined ||
      core.readStates.length > 0 ||
      core.log.hasNextCommitted(this.#allowsUnstable())
    );
  }

  ready(): Ready {
    assert(!this.#advanceDue, 'in synchronous mode, advance() must be called before the next ready()');
    const core = this.#core;
    const { unstable } = core.log;
    const softState = this.#softStateChanged() ? { leaderId: core.leaderId, role: core.role } : undefined;
    const hardState = this.#hardStateChanged() ? core.hardState() : undefined;
    const entries = unstable.nextEntries();
    const snapshot = unstable.nextSnapshot();
    const allowsUnstable = this.#allowsUnstable();
    const committedEntries = core.log.nextCommitted(allowsUnstable);
    const mustSync = entries.length > 0 || core.term !== this.#term || core.vote !== this.#vote;
    const readStates = core.readStates.length === 0 ? NO_READ_STATES : core.readStates;

    const messages = core.outbox;
    const held = core.outboxAfterAppend;
    if (this.#async) {
      const writes =
        hardState !== undefined || entries.length > 0 || snapshot !== undefined || held.length > 0;
      if (writes) messages.push(this.#appendOrder(hardState, entries, snapshot, held));
      if (committedEntries.length > 0) messages.push(this.#applyOrder(committedEntries));
    } else {
      for (const message of held) {
        if (message.to === core.id) this.#onAdvance.push(message);
        else messages.push(message);
      }
      if (unstable.count > 0 || snapshot !== undefined) this.#onAdvance.push(this.#appendNotice(snapshot));
      if (committedEntries.length > 0) this.#onAdvance.push(this.#applyNotice(committedEntries));
      this.#advanceDue = true;
    }

    this.#accept(committedEntries, allowsUnstable);
    return { softState, hardState, entries, snapshot, committedEntries, readStates, messages, mustSync };
  }

  advance(): void {
    assert(!this.#async, 'advance() must not be called with asynchronous storage writes');
    assert(this.#advanceDue, 'advance() must follow ready()');
    this.#advanceDue = false;
    const messages = this.#onAdvance;
    this.#onAdvance = [];
    for (const message of messages) step(this.#core, message);
  }

  /**
   * Whether committed entries may be applied before they are durable here. In synchronous mode, the same Ready persists
   * them first. A conf change always waits, so that a node never acts on a configuration that its log could lose.
   */
  #allowsUnstable(): boolean {
    if (!this.#async) return true;
    const { role, log, config } = this.#core;
    const { offset } = log.unstable;
    if (role !== 'leader' || log.committed < offset || log.confIndexMax >= offset) return false;
    return config.mayApplyUnstable?.() === true;
  }

  #softStateChanged(): boolean {
    return this.#core.leaderId !== this.#leaderId || this.#core.role !== this.#role;
  }

  #hardStateChanged(): boolean {
    const core = this.#core;
    return core.term !== this.#term || core.vote !== this.#vote || core.log.committed !== this.#commit;
  }

  #accept(committedEntries: readonly Entry[], allowsUnstable: boolean): void {
    const core = this.#core;
    this.#leaderId = core.leaderId;
    this.#role = core.role;
    this.#term = core.term;
    this.#vote = core.vote;
    this.#commit = core.log.committed;
    core.outbox = [];
    core.outboxAfterAppend = [];
    if (core.readStates.length > 0) core.readStates = [];
    core.log.unstable.acceptInProgress();
    const last = committedEntries[committedEntries.length - 1];
    if (last !== undefined)
      core.log.acceptApplying(last.index, entriesBytes(committedEntries), allowsUnstable);
  }

  #appendOrder(
    hardState: HardState | undefined,
    entries: readonly Entry[],
    snapshot: SnapshotMeta | undefined,
    held: Message[],
  ): Message {
    const core = this.#core;
    const order = draft(MessageKind.storageAppend, APPEND_THREAD);
    order.from = core.id;
    if (hardState !== undefined) {
      order.term = hardState.term;
      order.vote = hardState.vote;
      order.commit = hardState.commit;
    }
    order.entries = entries;
    order.snapshot = snapshot;
    // Attach a response even if earlier requests carried the entries. Their responses may have been ignored
    // after a term change, and then only a later one can mark the entries stable.
    if (core.log.unstable.count > 0 || snapshot !== undefined) held.push(this.#appendNotice(snapshot));
    order.responses = held;
    return order;
  }

  /**
   * Builds the response that marks the unstable log durable. It carries the current term and the *last*
   * entry: if both are unchanged when it arrives, so are all earlier entries.
   */
  #appendNotice(snapshot: SnapshotMeta | undefined): Draft {
    const core = this.#core;
    const notice = draft(MessageKind.storageAppendResp, core.id);
    notice.from = APPEND_THREAD;
    notice.term = core.term;
    if (core.log.unstable.count > 0) {
      notice.index = core.log.lastIndex;
      notice.logTerm = core.log.lastTerm;
    }
    notice.snapshot = snapshot;
    return notice;
  }

  #applyOrder(entries: readonly Entry[]): Message {
    const order = draft(MessageKind.storageApply, APPLY_THREAD);
    order.from = this.#core.id;
    order.entries = entries;
    order.responses = [this.#applyNotice(entries)];
    return order;
  }

  #applyNotice(entries: readonly Entry[]): Draft {
    const notice = draft(MessageKind.storageApplyResp, this.#core.id);
    notice.from = APPLY_THREAD;
    notice.entries = entries;
    return notice;
  }
}
