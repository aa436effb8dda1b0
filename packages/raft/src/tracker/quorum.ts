import type { RaftId } from '@flotilla/base';

/**
 * Quorum arithmetic for acknowledged indexes and votes. A configuration is two lists of voters; the second is
 * empty unless it is joint.
 *
 * Joint consensus (thesis 4.3) requires both majorities, so each joint function evaluates both lists and
 * returns the more conservative result.
 */

export type VoteResult = 'won' | 'lost' | 'pending';

/** Returns the quorum size for `count` voters. Callers must handle an empty set, for which it returns 1. */
export function majority(count: number): number {
  return (count >> 1) + 1;
}

/**
 * Returns the highest index that a majority of `voters` has reached; `undefined` counts as 0. Returns
 * infinity for an empty set, so that it does not affect the joint minimum.
 */
export function majorityIndex(
  voters: readonly RaftId[],
  indexOf: (id: RaftId) => number | undefined,
): number {
  const count = voters.length;
  if (count === 0) return Number.POSITIVE_INFINITY;
  // Insertion sort, ascending: there are at most a handful of voters, and this runs for every ack.
  const sorted: number[] = [];
  for (const id of voters) {
    const index = indexOf(id) ?? 0;
    let at = sorted.length;
    sorted.push(index);
    while (at > 0 && (sorted[at - 1] as number) > index) {
      sorted[at] = sorted[at - 1] as number;
      at--;
    }
    sorted[at] = index;
  }
  // A majority has this element or a later one.
  return sorted[count - majority(count)] as number;
}

/** The highest index that the majorities of both halves have reached. */
export function jointIndex(
  incoming: readonly RaftId[],
  outgoing: readonly RaftId[],
  indexOf: (id: RaftId) => number | undefined,
): number {
  const first = majorityIndex(incoming, indexOf);
  if (outgoing.length === 0) return first;
  return Math.min(first, majorityIndex(outgoing, indexOf));
}

/** Returns the result of a vote. `undefined` means no response yet. An empty set always wins. */
export function majorityVote(
  voters: readonly RaftId[],
  voteOf: (id: RaftId) => boolean | undefined,
): VoteResult {
  if (voters.length === 0) return 'won';
  let granted = 0;
  let missing = 0;
  for (const id of voters) {
    const vote = voteOf(id);
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  const needed = majority(voters.length);
  if (granted >= needed) return 'won';
  return granted + missing >= needed ? 'pending' : 'lost';
}

/** Returns the result of a joint vote: won if both halves won, and lost as soon as one of them lost. */
export function jointVote(
  incoming: readonly RaftId[],
  outgoing: readonly RaftId[],
  voteOf: (id: RaftId) => boolean | undefined,
): VoteResult {
  const first = majorityVote(incoming, voteOf);
  const second = majorityVote(outgoing, voteOf);
  if (first === second) return first;
  return first === 'lost' || second === 'lost' ? 'lost' : 'pending';
}
