import { Fifo, putU32, u32At } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { isVoter, machineOf } from './context.ts';
import { RaftError, REBUILD_NODE } from './errors.ts';
import { type DigestReport, REPORT_DIGESTS_MAX } from './formats.ts';
import type { DigestHistory } from './state/digest-history.ts';

/** The reason of a replica that was stopped for divergence begins with this. */
export const DIVERGED = 'the state of this node differs';
const CAUSES =
  'apply is not deterministic, the nodes run different versions of it, or a query or validate has changed the state';
const CHOOSE_STATE =
  'Correct it and start all nodes. If they still differ, compare them by stale reads and choose one. Call removeMember ' +
  'on it for each other member, first for those that are down or empty. Do not stop a node or empty its directory ' +
  'before it has been removed';
/** Reports for commands that this node has not applied yet are dropped beyond this size. */
const WAITING_BYTES_MAX = 1_048_576;

/** The comparison with one connected node. */
class Comparison {
  raftId = 0;
  /** The first command whose digest the peer has not been sent. */
  unsentIndex = 0;
  agreedIndex = 0;
  /** The lowest command after which the digests are known to differ; undefined while they agree. */
  differingIndex: number | undefined;
  /** The peer's own comparisons. */
  agreements: DigestReport['agreements'] = [];
  readonly #waiting = new Fifo<{ readonly firstIndex: number; readonly digests: Uint8Array; at: number }>();
  #waitingBytes = 0;

  receive({ firstIndex, digests, agreements }: DigestReport): void {
    this.agreements = agreements;
    if (this.#waitingBytes + digests.length > WAITING_BYTES_MAX) return;
    this.#waiting.push({ firstIndex, digests: new Uint8Array(digests), at: 0 });
    this.#waitingBytes += digests.length;
  }

  compare(history: DigestHistory): void {
    for (let next = this.#waiting.peek(); next !== undefined; next = this.#waiting.peek()) {
      for (; 4 * next.at + 4 <= next.digests.length; next.at++) {
        const index = next.firstIndex + next.at;
        if (index > history.lastIndex) return;
        if (index < history.firstIndex) continue;
        if (u32At(next.digests, 4 * next.at) === history.at(index)) {
          this.agreedIndex = index;
          this.differingIndex = undefined;
        } else this.differingIndex ??= index;
      }
      this.#waiting.shift();
      this.#waitingBytes -= next.digests.length;
    }
  }
}

interface Verdict {
  /** Whether a majority agrees on another state, and does not need this node. Otherwise the node only refuses calls. */
  readonly mustStop: boolean;
  readonly error: RaftError;
}

/** Compares the running digest with that of each connected node, after every command. */
export class DivergenceCheck {
  readonly #comparisons = new Map<string, Comparison>();
  readonly #isExact: boolean;
  #history: DigestHistory | undefined;
  /** The result of the last `check`. Undefined unless this node must stop serving. */
  verdict: Verdict | undefined;

  /** `isExact` says whether a difference shows at the command that causes it. In memory, it shows at the next snapshot. */
  constructor(isExact: boolean) {
    this.#isExact = isExact;
  }

  /** Whether the node is connected, and had the same digest as this one at that command or a later one. */
  agrees(id: string, index: number): boolean {
    return !this.differs(id) && (this.#comparisons.get(id)?.agreedIndex ?? -1) >= index;
  }

  differs(id: string): boolean {
    return this.#comparisons.get(id)?.differingIndex !== undefined;
  }

  /** Called when a connection ends, because the peer may return with another state. */
  forget(id: string): void {
    this.#comparisons.delete(id);
  }

  /** Returns the digests that the peer has not been sent, and at least the last one. */
  reportFor(replica: Replica, id: string): DigestReport {
    const history = this.#historyOf(replica);
    const comparison = this.#comparisonWith(id);
    const { lastIndex } = history;
    const oldestIndex = Math.max(history.firstIndex, lastIndex - REPORT_DIGESTS_MAX + 1);
    const firstIndex = Math.min(lastIndex, Math.max(comparison.unsentIndex, oldestIndex));
    comparison.unsentIndex = lastIndex + 1;
    const digests = new Uint8Array(4 * (lastIndex - firstIndex + 1));
    for (let index = firstIndex; index <= lastIndex; index++)
      putU32(digests, 4 * (index - firstIndex), history.at(index));
    const agreements = [...this.#comparisons.values()]
      .filter(({ raftId }) => isVoter(replica, raftId))
      .map(({ raftId, agreedIndex }) => ({ raftId, index: agreedIndex }));
    return { firstIndex, digests, agreements };
  }

  receive(replica: Replica, id: string, raftId: number, report: DigestReport): void {
    this.#historyOf(replica);
    const comparison = this.#comparisonWith(id);
    comparison.raftId = raftId;
    comparison.receive(report);
  }

  check(replica: Replica): void {
    this.verdict = this.#decide(replica);
  }

  #decide(replica: Replica): Verdict | undefined {
    const history = this.#historyOf(replica);
    for (const comparison of this.#comparisons.values()) comparison.compare(history);
    const isMajority = (count: number): boolean => 2 * count > replica.confState.voters.length;
    const voters = [...this.#comparisons].filter(([, { raftId }]) => isVoter(replica, raftId));
    const differing = voters.filter(([, { differingIndex }]) => differingIndex !== undefined);
    for (const [id, comparison] of differing) {
      const { agreements, differingIndex = 0 } = comparison;
      const allies = agreements.filter(
        ({ raftId, index }) =>
          raftId !== replica.raftId && isVoter(replica, raftId) && index >= differingIndex,
      );
      if (isMajority(1 + allies.length))
        return { mustStop: mayStop(replica), error: this.#errorOf(id, comparison, true) };
    }
    const [first] = differing;
    const possibleAllies = voters.length - differing.length + (isVoter(replica, replica.raftId) ? 1 : 0);
    if (first === undefined || isMajority(possibleAllies)) return undefined;
    return { mustStop: false, error: this.#errorOf(...first, false) };
  }

  #errorOf(id: string, { agreedIndex, differingIndex: index }: Comparison, isOutvoted: boolean): RaftError {
    const isFirst = this.#isExact && agreedIndex + 1 === index;
    const since = `since command ${index}${isFirst ? '' : ' or an earlier one'}`;
    const message = isOutvoted
      ? `${DIVERGED} from that of the majority ${since}: ${CAUSES}. Correct it. ${REBUILD_NODE}`
      : `${DIVERGED} from that of node ${id} ${since}, and no majority agrees: ${CAUSES}. ${CHOOSE_STATE}`;
    return new RaftError('FLOTILLA_DIVERGED', message, { details: { index } });
  }

  /** A snapshot replaces the state, which voids all comparisons. */
  #historyOf(replica: Replica): DigestHistory {
    const { history } = machineOf(replica);
    if (history !== this.#history) this.#comparisons.clear();
    this.#history = history;
    return history;
  }

  #comparisonWith(id: string): Comparison {
    return this.#comparisons.getOrInsertComputed(id, () => new Comparison());
  }
}

/**
 * A joint configuration needs a majority of both the old and the new voters, so the loss of one node can block it for
 * ever. A voter therefore keeps running until the change has ended. So does a learner, whose promotion may be in the log.
 */
function mayStop(replica: Replica): boolean {
  const isSwapping =
    machineOf(replica).roster.change !== undefined && replica.confState.learners.length === 0;
  return isVoter(replica, replica.raftId) && !isSwapping;
}
