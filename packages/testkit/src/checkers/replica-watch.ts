import { type Entry, type HardState, type Message, MessageKind } from '@flotilla/base';
import type { LogWrite } from '@flotilla/ports';
import type { GroupWatch } from './group-watch.ts';
import { LogMirror } from './log-mirror.ts';

/** The log of one replica as recovered after a restart. */
export interface SurvivingLog {
  readonly start: { readonly index: number; readonly term: number };
  readonly hardState: HardState | undefined;
  /** Entries after the start. */
  readonly entries: readonly Entry[];
  /** The replica is a tombstone. */
  readonly removed: boolean;
}

interface Unsynced {
  readonly write: LogWrite;
  readonly commit: number;
}

/**
 * Checks one replica's disk writes and messages against two mirrors of its log, written and durable:
 *
 * - a vote is granted only after term and vote are durable, an append acknowledged only after its entries
 *   are;
 * - a replica acts as leader only in a term that it has made durable;
 * - term and commit index never decrease, and a vote never changes within a term;
 * - an applied entry is overwritten only by a former leader's delayed append, outside the quorum that committed it;
 * - a leader only appends to its log;
 * - the durable log reaches the applied index of the durable state;
 * - the log is compacted only up to the durable applied index.
 */
export class ReplicaWatch {
  readonly store: string;
  readonly raftId: number;
  readonly name: string;
  readonly group: GroupWatch;
  written: LogMirror = new LogMirror();
  durable: LogMirror = new LogMirror();
  /** The applied index in this process run, and in the durable state. */
  applied = 0;
  durableApplied = 0;
  readonly #unsynced: Unsynced[] = [];
  #isDurable = false;
  /** The durable log when the replica was removed or lost. It still counts toward earlier commits. */
  #finalLog: LogMirror | undefined;

  constructor(group: GroupWatch, store: string, raftId: number) {
    this.group = group;
    this.store = store;
    this.raftId = raftId;
    this.name = `${group.name}/${raftId}@${store}`;
  }

  /** Whether the replica was removed or lost with its disk, so that another may replace it. */
  get isBuried(): boolean {
    return this.#finalLog !== undefined;
  }

  words(): string {
    const { written, durable } = this;
    return (
      `${this.name}: term ${written.term}, vote ${written.vote}, commit ${written.commit}, log ${written.startIndex + 1} to ` +
      `${written.last} (term ${written.termAt(written.last)}), durable to ${durable.last} in term ${durable.term}, ` +
      `applied ${this.applied}`
    );
  }

  /** Records a write submitted in the storage commit numbered `commit`. */
  writes(write: LogWrite, commit: number): void {
    this.#check(write);
    mirror(this.written, write);
    if (write.replica !== undefined) {
      const { start, removed } = write.replica;
      if (!removed) this.group.isConfigured(this, start.index, start.confState);
      this.applied = Math.max(this.applied, start.index);
    }
    if (write.entries !== undefined && write.entries.length > 0) {
      const first = write.entries[0] as Entry;
      this.group.holds(this, write.entries, this.written.termAt(first.index - 1) ?? 0);
    }
    this.#unsynced.push({ write, commit });
  }

  /** Commits up to that number are durable. */
  synced(commit: number): void {
    while (this.#unsynced[0] !== undefined && this.#unsynced[0].commit <= commit) {
      const { write } = this.#unsynced.shift() as Unsynced;
      if (write.replica?.removed === true) this.#markRemoved();
      mirror(this.durable, write);
      // A snapshot: its state was made durable before the log may point at it.
      if (write.replica !== undefined) {
        this.#isDurable = true;
        this.stateSynced(write.replica.start.index);
      }
    }
  }

  /** Called once the tombstone is durable: the log and state may now be deleted. */
  #markRemoved(): void {
    this.#finalLog = this.durable.copy();
    this.applied = 0;
    this.durableApplied = 0;
  }

  /**
   * Checks the log after a crash or power loss: it must be the durable log plus a prefix of whole later
   * commits.
   */
  reopened(log: SurvivingLog): void {
    const found = new LogMirror();
    found.restart(log.start.index, log.start.term);
    found.write(
      log.start.index + 1,
      log.entries.map((entry) => entry.term),
    );
    found.term = log.hardState?.term ?? 0;
    found.vote = log.hardState?.vote ?? 0;
    found.commit = log.hardState?.commit ?? 0;
    this.#checkRecovered(found);
    // The store crashed after writing the tombstone but before the sync was reported.
    if (log.removed && this.#finalLog === undefined) this.#markRemoved();
    this.#isDurable = true;
    this.#unsynced.length = 0;
    this.written = found;
    this.durable = found.copy();
    if (log.entries.length > 0) this.group.holds(this, log.entries, log.start.term);
    this.applied = log.start.index;
  }

  /** Checks the applied index of the state that has survived. Follows {@link reopened}. */
  restartsFrom(applied: number): void {
    if (applied < this.durableApplied) {
      this.group.fail(
        'durability',
        `${this.name} lost its state after ${applied}, but the durable applied index was ${this.durableApplied}`,
      );
    }
    this.#checkLogReaches(applied);
    this.applied = applied;
    this.durableApplied = applied;
  }

  #checkLogReaches(applied: number): void {
    if (applied <= this.durable.last) return;
    this.group.fail(
      'durability',
      `${this.name} has a durable state at ${applied}, but its durable log ends at ${this.durable.last}`,
    );
  }

  stateSynced(applied: number): void {
    // A state commit that was in flight when the tombstone became durable is discarded too.
    if (this.#finalLog !== undefined) return;
    this.#checkLogReaches(applied);
    this.durableApplied = Math.max(this.durableApplied, applied);
  }

  /**
   * Records that the replica is missing after a restart, which is valid only if its creation was not durable.
   */
  isGone(): void {
    if (this.#isDurable) this.group.fail('durability', `${this.name} was durable but is now missing`);
    this.#unsynced.length = 0;
    this.written = new LogMirror();
    this.durable = new LogMirror();
    this.applied = 0;
  }

  /** Records that the disk was lost or corrupted. Its log still counts toward earlier commits. */
  isLost(): void {
    // A replica whose creation was not durable has acknowledged nothing and may be created again.
    if (this.#isDurable) this.#finalLog ??= this.durable.copy();
    this.#isDurable = false;
    this.isGone();
  }

  /** Records that the durable state may be lost while the log is intact. */
  stateIsLost(): void {
    this.durableApplied = 0;
  }

  #checkRecovered(found: LogMirror): void {
    const expected = this.durable.copy();
    let isKnown = found.equals(expected);
    this.#unsynced.forEach(({ write, commit }, at) => {
      mirror(expected, write);
      const isWhole = this.#unsynced[at + 1]?.commit !== commit;
      if (isWhole && expected.equals(found)) isKnown = true;
    });
    if (isKnown) return;
    this.group.fail(
      'durability',
      `${this.name} restarted with last index ${found.last}, term ${found.term} and vote ${found.vote}, which is ` +
        `neither the durable state (${this.durable.last}, ${this.durable.term}, ${this.durable.vote}) nor that state plus ` +
        `some of the ${this.#unsynced.length} writes that followed`,
    );
  }

  hasDurable(index: number, term: number): boolean {
    const log = this.#finalLog ?? this.durable;
    return index < log.startIndex || log.termAt(index) === term;
  }

  /** Records that the state machine has applied all entries up to `index`. */
  appliesTo(index: number): void {
    for (let next = this.applied + 1; next <= index; next++) {
      // Only a leader applies entries whose write is still queued, and they are of its own term.
      const isQueued = next > this.written.last && this.group.leaderOf(this.written.term) === this.name;
      const term = isQueued ? this.written.term : this.written.termAt(next);
      // Entries covered by a snapshot were applied by its sender.
      if (term === undefined || next <= this.written.startIndex) continue;
      this.group.applies(this, next, term);
    }
    if (index < this.applied) {
      this.group.fail(
        'state-machine safety',
        `${this.name} went back from applied ${this.applied} to ${index}`,
      );
    }
    this.applied = index;
  }

  /** Checks a message as the replica passes it to the transport. */
  sends(message: Message): void {
    const { durable } = this;
    switch (message.kind) {
      case MessageKind.app:
      case MessageKind.snap:
      case MessageKind.heartbeat:
      case MessageKind.timeoutNow:
        this.leads(message.term);
        if (message.commit > 0) this.group.announces(this, message.commit);
        return;
      case MessageKind.voteResp:
        if (message.reject) return;
        if (durable.term > message.term || (durable.term === message.term && durable.vote === message.to))
          return;
        this.group.fail(
          'durable before sent',
          `${this.name} granted its vote of term ${message.term} to ${message.to}, but its durable state has term ${durable.term} and vote ${durable.vote}`,
        );
        return;
      case MessageKind.appResp:
        if (message.reject) return;
        if (this.#isReplaced(message)) return;
        if (durable.term >= message.term && durable.last >= message.index && !this.#isOld(message)) return;
        this.group.fail(
          'durable before sent',
          `${this.name} acknowledged entry ${message.index} in term ${message.term}, but its durable state has ${durable.last} entries and term ${durable.term}`,
        );
        return;
      default:
        return;
    }
  }

  /**
   * Whether the log was durably truncated below the acknowledged entry in a later term. This is safe: it is
   * equivalent to syncing the earlier write separately and delaying its acknowledgement in the network.
   */
  #isReplaced({ term, index }: Message): boolean {
    const { last } = this.durable;
    return last < index && (this.durable.termAt(last) ?? 0) > term;
  }

  /** Whether the durable log still holds the entry that the acknowledged one replaces. */
  #isOld({ term, index }: Message): boolean {
    const { written, durable } = this;
    // A later term may have overwritten the index since, and compacted entries are committed.
    if (written.term !== term || index < written.startIndex) return false;
    return durable.termAt(index) !== written.termAt(index);
  }

  leads(term: number): void {
    if (this.durable.term < term) {
      this.group.fail(
        'durable before sent',
        `${this.name} acts as leader of term ${term} while term ${this.durable.term} is durable`,
      );
    }
    this.group.leads(this, term);
  }

  #check(write: LogWrite): void {
    const { written } = this;
    const group = this.group;
    if (write.hardState !== undefined && write.replica === undefined) {
      const { term, vote, commit } = write.hardState;
      if (term < written.term)
        group.fail('monotone', `${this.name} regressed from term ${written.term} to ${term}`);
      if (term === written.term && written.vote !== 0 && vote !== written.vote) {
        group.fail(
          'monotone',
          `${this.name} changes its vote of term ${term} from ${written.vote} to ${vote}`,
        );
      }
      if (commit < written.commit) {
        group.fail('monotone', `${this.name} regressed from commit index ${written.commit} to ${commit}`);
      }
    }
    if (this.#finalLog !== undefined && write.replica?.removed === false) {
      group.fail(
        'replica identity',
        `${this.name} was recreated after it was removed, or lost with its disk`,
      );
    }
    if (write.replica !== undefined && !write.replica.removed && write.replica.start.index < this.applied) {
      const { index } = write.replica.start;
      group.fail(
        'replica identity',
        `${this.name} was reinitialized at index ${index}, after it has applied ${this.applied}`,
      );
    }
    if (write.compactTo !== undefined && write.compactTo > this.durableApplied) {
      group.fail(
        'durability',
        `${this.name} drops its log up to ${write.compactTo}, and its durable state ends at ${this.durableApplied}`,
      );
    }
    const first = write.replica === undefined ? write.entries?.[0]?.index : undefined;
    const term = write.hardState?.term ?? written.term;
    if (first !== undefined && first <= written.last && group.leaderOf(term) === this.name) {
      group.fail(
        'leader append-only',
        `${this.name} leads term ${term} and writes entry ${first} into its log, which ends at ${written.last}`,
      );
    }
    for (const entry of write.replica === undefined ? (write.entries ?? []) : []) {
      const old = written.termAt(entry.index);
      if (old === undefined) break;
      if (old !== entry.term) group.overwrites(this, entry.index, old, term);
    }
  }
}

function mirror(log: LogMirror, write: LogWrite): void {
  if (write.replica !== undefined) {
    log.restart(write.replica.start.index, write.replica.start.term);
    if (write.replica.removed) log.forgetVote();
  }
  const first = write.entries?.[0];
  if (write.entries !== undefined && first !== undefined) {
    log.write(
      first.index,
      write.entries.map((entry) => entry.term),
    );
  }
  if (write.compactTo !== undefined) log.compact(write.compactTo);
  if (write.hardState !== undefined) {
    log.term = write.hardState.term;
    log.vote = write.hardState.vote;
    log.commit = write.hardState.commit;
  }
}
