import { type ConfState, type Entry, type GroupName, groupNameText } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { ConfHistory } from './conf-history.ts';
import { CheckFailure } from './failure.ts';
import type { LogMirror } from './log-mirror.ts';

/** An entry observed in this group. Its hash covers all preceding entries. */
interface Seen {
  readonly term: number;
  readonly high: number;
  readonly low: number;
  readonly by: string;
}

interface Applied {
  readonly term: number;
  /** The term of the replica that applied it first. */
  readonly inTerm: number;
  readonly by: string;
}

interface Digest {
  readonly high: number;
  readonly low: number;
  readonly by: string;
}

/** What the checks of a group read from each replica. */
export interface WatchedReplica {
  readonly name: string;
  readonly written: LogMirror;
  hasDurable(index: number, term: number): boolean;
  /** Describes the replica in a failure report. */
  words(): string;
}

/**
 * Checks the invariants of a Raft group:
 *
 * - election safety: at most one leader per term;
 * - log matching: an index and a term identify an entry and all preceding entries (a hash chain);
 * - state-machine safety: one entry and one state per applied index, across replicas and restarts;
 * - leader completeness: a leader of a later term has every applied entry;
 * - durability: an entry that is applied or announced as committed is durable on a (joint) quorum;
 * - membership: all replicas have the same configuration after each entry.
 */
export class GroupWatch<Replica extends WatchedReplica = WatchedReplica> {
  readonly group: GroupName;
  readonly name: string;
  readonly replicas: Map<number, Replica> = new Map();
  readonly #hasher: Hasher;
  readonly #leaders = new Map<number, string>();
  readonly #seen: (Seen[] | undefined)[] = [];
  readonly #applied: (Applied | undefined)[] = [];
  readonly #digests = new Map<number, Digest>();
  readonly #confs = new ConfHistory();
  /** Highest index applied anywhere, and the highest term in which that was known. */
  committed = 0;
  #committedTerm = 0;
  /** Highest commit index announced by a leader. */
  #announced = 0;
  elections = 0;

  constructor(group: GroupName, hasher: Hasher) {
    this.group = group;
    this.name = groupNameText(group);
    this.#hasher = hasher;
  }

  fail(rule: string, message: string): never {
    throw new CheckFailure(rule, `group ${this.name}: ${message}`, [
      ...[...this.replicas.values()].map((replica) => replica.words()),
    ]);
  }

  /** Records that the replica acts as leader of `term`. */
  leads(replica: WatchedReplica, term: number): void {
    const known = this.#leaders.get(term);
    if (known === replica.name) return;
    if (known !== undefined)
      this.fail('election safety', `${known} and ${replica.name} both lead term ${term}`);
    this.#leaders.set(term, replica.name);
    this.elections++;
    // A candidate that learns late that it won an older term need not have entries committed in later terms.
    if (this.committed === 0 || this.#committedTerm >= term) return;
    const applied = this.#applied[this.committed] as Applied;
    const log = replica.written;
    if (this.committed < log.startIndex) return;
    const own = log.termAt(this.committed);
    if (own === applied.term) return;
    const has = own === undefined ? `ends at ${log.last}` : `has term ${own} there`;
    const story = `entry ${this.committed} of term ${applied.term}, applied by ${applied.by}, is not in the log of`;
    this.fail('leader completeness', `${story} ${replica.name}, which leads term ${term}: it ${has}`);
  }

  /** Records entries written by a replica. `previousTerm` is the term of the preceding entry. */
  holds(replica: WatchedReplica, entries: readonly Entry[], previousTerm: number): void {
    const first = entries[0] as Entry;
    let before = this.#find(first.index - 1, previousTerm);
    if (before === undefined && first.index > 1) {
      this.fail(
        'log matching',
        `${replica.name} holds entry ${first.index} after one of term ${previousTerm} that no replica ever held`,
      );
    }
    for (const entry of entries) {
      this.#hasher.hash(entry.data);
      const high = chain(before?.high ?? 1, this.#hasher.high, entry.term, entry.kind);
      const low = chain(before?.low ?? 2, this.#hasher.low, entry.index, entry.data.length);
      const known = this.#find(entry.index, entry.term);
      if (known === undefined) {
        before = { term: entry.term, high, low, by: replica.name };
        const at = this.#seen[entry.index];
        if (at === undefined) this.#seen[entry.index] = [before];
        else at.push(before);
        continue;
      }
      if (known.high !== high || known.low !== low) {
        this.fail(
          'log matching',
          `entry ${entry.index} of term ${entry.term}, or one before it, differs between ${known.by} and ${replica.name}`,
        );
      }
      before = known;
    }
  }

  /** Checks the entry that a replica has applied at `index`. */
  applies(replica: WatchedReplica, index: number, term: number): void {
    const known = this.#applied[index];
    if (known !== undefined) {
      if (known.term === term) return;
      this.fail(
        'state-machine safety',
        `entry ${index} was applied with term ${known.term} by ${known.by} and with term ${term} by ${replica.name}`,
      );
    }
    const inTerm = Math.max(replica.written.term, term);
    this.#applied[index] = { term, inTerm, by: replica.name };
    this.committed = Math.max(this.committed, index);
    this.#committedTerm = Math.max(this.#committedTerm, inTerm);
    this.#mustBeDurable(replica, index, term, 'was applied');
  }

  /** Records that the leader announces `index` as committed. */
  announces(replica: WatchedReplica, index: number): void {
    if (index <= this.#announced) return;
    const { written } = replica;
    // Followers may be ahead of the leader's disk. The entry's term is known only once the leader writes it.
    if (index > written.last) return;
    const term = written.termAt(index);
    // Entries covered by a snapshot have already been applied by some replica.
    if (term !== undefined && index > written.startIndex && !this.#isApplied(index, term)) {
      this.#mustBeDurable(replica, index, term, 'was reported as committed');
    }
    this.#announced = index;
  }

  #mustBeDurable(replica: WatchedReplica, index: number, term: number, what: string): void {
    const hasIt = (id: number): boolean => this.#hasDurable(id, index, term);
    if (this.#isQuorum(index, hasIt)) return;
    const voters = this.#confs.before(index).at(-1)?.voters ?? [];
    const durable = voters.filter(hasIt).length;
    this.fail(
      'durability',
      `entry ${index} of term ${term} ${what} by ${replica.name} while durable on ${durable} of ${voters.length} replicas`,
    );
  }

  #hasDurable(id: number, index: number, term: number): boolean {
    return this.replicas.get(id)?.hasDurable(index, term) === true;
  }

  #isQuorum(index: number, includes: (id: number) => boolean): boolean {
    const decides = (voters: readonly number[]): boolean =>
      voters.length === 0 || voters.filter(includes).length * 2 > voters.length;
    return this.#confs.before(index).some((conf) => decides(conf.voters) && decides(conf.votersOutgoing));
  }

  /** Records the replica's configuration after the entry at `index`. */
  isConfigured(replica: WatchedReplica, index: number, conf: ConfState): void {
    const other = this.#confs.learn(index, conf, replica.name);
    if (other === undefined) return;
    this.fail('membership', `after entry ${index} ${other} and ${replica.name} disagree on the membership`);
  }

  /** Returns the observed leader of `term`. */
  leaderOf(term: number): string | undefined {
    return this.#leaders.get(term);
  }

  /** The state of a replica right after `index` was applied, as a digest of all its keys and values. */
  isAt(replica: WatchedReplica, index: number, high: number, low: number): void {
    const known = this.#digests.get(index);
    if (known === undefined) {
      this.#digests.set(index, { high, low, by: replica.name });
      return;
    }
    if (known.high === high && known.low === low) return;
    this.fail(
      'state-machine safety',
      `after entry ${index} the states of ${known.by} and ${replica.name} differ`,
    );
  }

  /**
   * Checks that a replica in `currentTerm` may overwrite an entry. A delayed append of a former leader can overwrite an entry
   * that was committed in a later term. The replica is then not in the quorum that committed it, which has that later term.
   */
  overwrites(replica: WatchedReplica, index: number, term: number, currentTerm: number): void {
    const applied = this.#applied[index];
    if (applied?.term !== term) return;
    const others = (id: number): boolean =>
      this.replicas.get(id) !== replica && this.#hasDurable(id, index, term);
    if (currentTerm < applied.inTerm && index > replica.written.commit && this.#isQuorum(index, others))
      return;
    this.fail(
      'committed is never lost',
      `${replica.name} replaces entry ${index} of term ${term} in term ${currentTerm}, but it was applied in term ${applied.inTerm}`,
    );
  }

  #isApplied(index: number, term: number): boolean {
    return this.#applied[index]?.term === term;
  }

  #find(index: number, term: number): Seen | undefined {
    const at = this.#seen[index];
    if (at === undefined) return undefined;
    for (const seen of at) if (seen.term === term) return seen;
    return undefined;
  }
}

function chain(before: number, a: number, b: number, c: number): number {
  let mixed = Math.imul(before ^ a, 0x9e3779b1);
  mixed = Math.imul(mixed ^ (mixed >>> 15) ^ b, 0x85ebca77);
  mixed = Math.imul(mixed ^ (mixed >>> 13) ^ c, 0xc2b2ae3d);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
