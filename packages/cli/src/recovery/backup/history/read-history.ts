import { must, plural } from '@flotilla/base';
import { BackupError, backupStartTime, countChanges } from '@flotilla/client';
import type { Instant, Unplaced } from '@flotilla/client/internal/timelines';
import type { Destination } from '../../destination/destination.ts';

/** Joins the restore points of all backups into the history of one prefix (docs/internals/backups.md#the-history-of-a-prefix). */

/** The changes between two instants. */
export interface Change {
  readonly event: 'changes';
  readonly point: Instant;
  readonly before: Instant;
  readonly writes: number;
  readonly deletes: number;
}

/** A period whose changes are not listed. */
export interface Unseen {
  readonly event: 'unseen';
  readonly reason: 'no-points' | 'no-manifest' | 'branch' | 'unreadable';
  readonly from: number;
  readonly to: number;
  readonly message: string;
}

interface Request {
  readonly store: Destination;
  readonly prefix: Uint8Array;
  /** Whether a key with the prefix is left out. */
  readonly skips: (key: Uint8Array) => boolean;
  /** Earlier points are not listed. */
  readonly since: number;
  /** Called for each block, and with each point that has been read. */
  readonly onProgress: (point?: Instant) => void;
}

function unseen(reason: Unseen['reason'], from: number, to: number, message: string): Unseen {
  return { event: 'unseen', reason, from, to, message };
}

/** Returns the periods of the backups without a readable manifest, whose cluster is unknown. */
export function unplacedPeriods(unplaced: readonly Unplaced[], instants: readonly Instant[]): Unseen[] {
  const listed = new Set(instants.map(({ time }) => time));
  return unplaced.flatMap(({ backup, pointTimes }) => {
    const { id } = backup;
    const from = pointTimes[0] ?? backupStartTime(id);
    const to = pointTimes.at(-1) ?? from;
    if (backup.state === 'unreadable') return unseen('unreadable', from, to, backup.problem);
    // The points of a running backup are normally also stored with the previous one.
    if (pointTimes.every((time) => listed.has(time))) return [];
    return unseen('no-manifest', from, to, `backup ${id} is still running, or has lost its manifest`);
  });
}

/** `chain` is a backup and its points. `states` has the points that were listed with an earlier backup. */
async function* readChain(
  { store, prefix, skips, since, onProgress }: Request,
  chain: readonly Instant[],
  states: Set<string>,
): AsyncGenerator<Change | Unseen> {
  const byId = new Map(chain.map((each) => [each.id, each]));
  const instantOf = (id: string): Instant => must(byId.get(id), 'a listed point');
  const end = must(chain.at(-1), 'a backup');
  const whole = chain.slice(1).filter(({ isBroken }) => !isBroken);
  const unread = new Set(whole.filter(({ time }) => time >= since));
  const last = whole.at(-1);
  let readUntil = Math.max(since, must(chain[0], 'a backup').time);
  const options = { prefix, skips, isWanted: (id: string) => unread.has(instantOf(id)), onBlock: onProgress };
  try {
    for await (const { id, previousId, state, ...counts } of last === undefined
      ? []
      : countChanges(store, last.id, options)) {
      const point = instantOf(id);
      unread.delete(point);
      readUntil = point.time;
      onProgress(point);
      if (!states.has(state)) yield { event: 'changes', point, before: instantOf(previousId), ...counts };
      states.add(state);
    }
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    yield unseen('unreadable', readUntil, end.time, error.message);
    return;
  }
  if (end.isBroken)
    yield unseen('unreadable', readUntil, end.time, `a file that backup ${end.backupId} needs is missing`);
  const [branch, ...others] = unread;
  if (branch === undefined) return;
  const message = `backup ${end.backupId} has ${plural(unread.size, 'point')} beside those listed, from a repeated upload or from a clone`;
  yield unseen('branch', branch.time, (others.at(-1) ?? branch).time, message);
}

/** Yields each point of one cluster in one timeline once, oldest first, and the periods that no readable point covers. */
export async function* readHistory(
  request: Request,
  instants: readonly Instant[],
): AsyncGenerator<Change | Unseen> {
  const states = new Set<string>();
  let coveredUntil: number | undefined;
  for (const chain of Map.groupBy(instants, ({ backupId }) => backupId).values()) {
    const from = must(chain[0], 'a backup').time;
    const to = must(chain.at(-1), 'a backup').time;
    if (coveredUntil !== undefined && from > Math.max(coveredUntil, request.since))
      yield unseen(
        'no-points',
        coveredUntil,
        from,
        'there are no restore points. Compare the two times with restore --prefix --plan',
      );
    coveredUntil = Math.max(coveredUntil ?? to, to);
    if (to >= request.since) yield* readChain(request, chain, states);
  }
}
