import { formatList, resultOf, type Start, type Task } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import type { ClientFailure } from '../failure.ts';
import type { Answer } from './group-call.ts';

/** Finds one instant of all shards, for a backup, a restore point or a snapshot. */

/** The time limit of one step in one group. */
export const STEP_MS = 3_000;

/** What a group answers to a step. */
interface Report {
  /** `frozenBy` is the move that has frozen the copy, or 0. */
  readonly shards: readonly { readonly shard: number; readonly frozenBy?: number }[];
  /** The moves that the group has yet to activate. */
  readonly imports?: readonly { readonly shard: number; readonly moveId: number }[];
}

/** A shard as one group has reported it. */
export type Copy<R extends Report> = R['shards'][number] & { readonly gid: number };

export interface Answers<R extends Report> {
  /** By group. */
  readonly reports: ReadonlyMap<number, R>;
  /** A shard that has moved during the step can have two copies, or none. */
  readonly copies: readonly Copy<R>[];
  /** Those of the groups without a report. */
  readonly failures: readonly ClientFailure[];
}

interface Steps<Held extends Report, Confirmed extends Report> {
  /** Makes the leader delay its writes, and report its shards. */
  hold(gid: number): Start<Answer<Held>>;
  /** Makes the leader report them again after a linearizable read, and end the hold. */
  confirm(gid: number, held: Answers<Held>): Start<Answer<Confirmed>>;
  /** A shard must never return to a position that it has left. */
  positionOf(copy: Copy<Held> | Copy<Confirmed>): string;
}

interface Round<Held extends Report, Confirmed extends Report> {
  readonly held: Answers<Held>;
  /** It has the failures of both steps. */
  readonly confirmed: Answers<Confirmed>;
  /** Why the confirmed copies are not of one instant. */
  readonly change: string | undefined;
}

/** The groups that can have a shard: the owners, and the targets of moves. */
export function groupsWithShards({ shards }: ClusterConfig): number[] {
  const gids = new Set(shards.flatMap(({ owner, intent }) => [owner, intent?.target ?? 0]));
  gids.delete(0);
  return [...gids];
}

/** Sends a step to the groups, and waits for all answers or until `isEnough`. */
export function* askGroups<R extends Report>(
  gids: readonly number[],
  step: (gid: number) => Start<Answer<R>>,
  isEnough?: (copies: readonly Copy<R>[]) => boolean,
): Task<Answers<R>> {
  const reports = new Map<number, R>();
  const failures: ClientFailure[] = [];
  let left = gids.length;
  if (left > 0)
    yield* resultOf((done) => {
      for (const gid of gids)
        step(gid)((answer) => {
          if (left === 0) return;
          if (answer.failure === undefined) reports.set(gid, answer.value);
          else failures.push(answer.failure);
          left = isEnough?.(currentCopies(reports)) === true ? 0 : left - 1;
          if (left === 0) done();
        });
    });
  return { reports, copies: currentCopies(reports), failures };
}

/**
 * Holds the groups, and confirms their positions after the last has answered. Without a `change`, all confirmed copies were at
 * these positions between the two steps. Safety rests on this comparison, and not on the holds. The caller must check that no
 * shard is missing.
 */
export function* holdAndConfirm<Held extends Report, Confirmed extends Report>(
  gids: readonly number[],
  { hold, confirm, positionOf }: Steps<Held, Confirmed>,
): Task<Round<Held, Confirmed>> {
  const held = yield* askGroups(gids, hold);
  // Confirm even if a group has failed, because this step lets the writes of the others continue.
  const answered = gids.filter((gid) => held.reports.has(gid));
  const confirmed = yield* askGroups(answered, (gid) => confirm(gid, held));
  const placeOf = (copy: Copy<Held> | Copy<Confirmed>): string => `${copy.shard} ${positionOf(copy)}`;
  const before = new Set(held.copies.map(placeOf));
  const changed = confirmed.copies.find((copy) => !before.has(placeOf(copy)));
  return {
    held,
    confirmed: { ...confirmed, failures: [...held.failures, ...confirmed.failures] },
    change: changed && `shard ${changed.shard} was written before all groups had answered`,
  };
}

export function notServedText(shards: readonly number[]): string {
  const names = `${shards.length === 1 ? 'shard' : 'shards'} ${formatList(shards)}`;
  return `no group serves ${names}; see \`flotilla status\` and \`flotilla moves\``;
}

/** A frozen copy is current only while the target of its move is still importing it. */
function currentCopies<R extends Report>(reports: ReadonlyMap<number, R>): Copy<R>[] {
  const importing = new Set(
    reports.values().flatMap(({ imports = [] }) => imports.map(({ shard, moveId }) => `${shard} ${moveId}`)),
  );
  return [...reports]
    .flatMap(([gid, { shards }]) => shards.map((shard) => ({ ...shard, gid })))
    .filter(({ shard, frozenBy = 0 }) => frozenBy === 0 || importing.has(`${shard} ${frozenBy}`));
}
