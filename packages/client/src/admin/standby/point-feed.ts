import { must } from '@flotilla/base';
import type { PointHeader } from '@flotilla/wire';
import { describeBackup, lacksAncestor } from '../backup/ancestry.ts';
import { BackupError } from '../backup/backup-error.ts';
import { backupStartTime } from '../backup/names.ts';
import { type PointName, parsePointId } from '../backup/points/catalog.ts';
import { readPointFile } from '../backup/points/point-file.ts';
import { Destination, type LaterBackups } from './destination.ts';
import { haveSameData, mayPrecede, startsAfter, startsBefore } from './positions.ts';
import { problemOf, StandbyStop } from './problems.ts';
import { withSeenRevocations } from './seen-revocations.ts';
import { SpooledPoint } from './spooled-point.ts';
import type { PointRef, StandbyOptions } from './types.ts';
import type { PointState } from './view.ts';

/** Receives a verified point that continues the current one. */
export type TakePoint = (state: PointState, point: SpooledPoint) => Promise<void>;

/** The problems of one file, which another point may make up for. */
const LOCAL_PROBLEMS: ReadonlySet<unknown> = new Set(['missing-point', 'corrupt-point', 'wrong-key']);

/** One search for the point after `current`. */
interface Search {
  readonly current: PointState;
  readonly take: TakePoint;
  /** The first problem, which is reported if no point is found. */
  error?: unknown;
}

/**
 * Finds the point that continues a standby (docs/internals/standby.md#following). That is usually its successor in the same chain. It can also be a
 * point that overlaps it: one that an archiver wrote after a failure, or one in the chain of a later backup.
 */
export class PointFeed {
  /** The newest point or backup that a listing has shown. */
  newest: PointRef | undefined;
  newestPointTime = 0;
  readonly destination: Destination;
  readonly #options: StandbyOptions;
  readonly #clusterId: string;
  /** The last listing of the current chain, by number. It serves until the standby has caught up with it. */
  #listed = new Map<number, PointName[]>();

  constructor(options: StandbyOptions, clusterId: string) {
    this.destination = new Destination(options.from);
    this.#options = options;
    this.#clusterId = clusterId;
  }

  /** Passes the next point to `take`. Returns false if there is none yet, and rejects if later data cannot be reached. */
  async next(current: PointState, take: TakePoint): Promise<boolean> {
    const { backupId, number } = nameOf(current.id);
    const listed = this.#listed;
    // A failure discards the listing, because an operator may repair the files.
    this.#listed = new Map();
    if (
      listed.get(number + 1)?.[0]?.backupId === backupId &&
      (await this.#searchChain({ current, take }, listed))
    )
      return true;
    // A chain ends once a later backup is complete, so this order misses none of its points.
    const later = await this.destination.backupsAfter(backupId);
    const names = await this.destination.points(backupId, number);
    [this.newest, this.newestPointTime] = [undefined, current.time];
    for (const each of [names.at(-1), later.backups.at(-1)]) this.#note(each);
    const search: Search = { current, take };
    if (
      await this.#searchChain(
        search,
        Map.groupBy(names, (name) => name.number),
      )
    )
      return true;
    const beyond = names.find((name) => name.number > number + 1 && name.time > current.time);
    if (beyond !== undefined) search.error ??= gap(current.id, beyond.id);
    if (await this.#searchLaterChains(search, later)) return true;
    const error = search.error ?? later.error;
    if (error !== undefined) throw error;
    if (names.length > 0 || later.backups.some(({ clusterId }) => clusterId === this.#clusterId))
      return false;
    throw new StandbyStop(
      'missing-point',
      `the destination has neither restore point ${current.id} nor a later one: check its location`,
    );
  }

  /** Passes a point that an earlier run has chosen and begun. */
  resume(current: PointState, begun: Pick<PointState, 'id' | 'sha256'>, take: TakePoint): Promise<void> {
    return SpooledPoint.use(this.#options, begun.id, async (point) => {
      if (point.file.sha256 !== begun.sha256)
        throw new StandbyStop(
          'corrupt-point',
          `restore point ${begun.id} was replaced after the standby began it: put the original back`,
        );
      await take(await this.#stateOf(current, point), point);
    });
  }

  /** Tries the points with the same predecessor as the current one, and then the descendants of them all. */
  async #searchChain(search: Search, listed: Map<number, PointName[]>): Promise<boolean> {
    const own = nameOf(search.current.id);
    let tags = [own.previousTag];
    for (let { number } = own; tags.length > 0; number++) {
      const names = (listed.get(number) ?? []).filter(({ id }) => id !== own.id);
      const passed = number === own.number ? [own.tag] : [];
      for (const [at, name] of names.entries()) {
        if (!tags.includes(name.previousTag)) {
          if (number === own.number) throw fork(own.id, name.id);
          search.error ??= gap(own.id, name.id);
          continue;
        }
        const outcome = await this.#try(search, name, names.slice(at + 1));
        if (outcome === 'passed') passed.push(name.tag);
        if (outcome !== 'taken') continue;
        this.#listed = listed;
        return true;
      }
      tags = passed;
    }
    return false;
  }

  async #searchLaterChains(search: Search, { backups }: LaterBackups): Promise<boolean> {
    for (const { id, clusterId, base } of backups) {
      if (clusterId !== this.#clusterId || base !== undefined) continue;
      const names = await this.destination.points(id, 1);
      this.#note(names.at(-1));
      const name = names.find(({ time }) => time > search.current.time);
      if (name !== undefined && (await this.#try(search, name, [])) === 'taken') return true;
    }
    return false;
  }

  /** `rivals` have the same number as `name`. A point is `passed` if the standby already has its changes. */
  async #try(
    search: Search,
    name: PointName,
    rivals: readonly PointName[],
  ): Promise<'taken' | 'passed' | 'unusable'> {
    const { current, take } = search;
    try {
      return await SpooledPoint.use(this.#options, name.id, async (point) => {
        if (!(await this.#continues(current, name, point))) return 'passed';
        for (const { id } of rivals) await this.#checkSameHistory(point, id).catch(unlessLocal);
        await take(await this.#stateOf(current, point), point);
        return 'taken';
      });
    } catch (error) {
      unlessLocal(error);
      search.error ??= error;
      return 'unusable';
    }
  }

  /** Returns false for an earlier point of the same history. Rejects if there is a gap or a fork. */
  async #continues(current: PointState, name: PointName, point: SpooledPoint): Promise<boolean> {
    const own = nameOf(current.id);
    const { shards } = current.header;
    const { header } = point.file;
    const isSameChain = name.backupId === own.backupId;
    const isLater = mayPrecede(shards, header.shards);
    if (isLater && startsAfter(header, shards)) throw gap(own.id, name.id);
    if (isSameChain && name.previousTag === own.tag) {
      if (!isLater || header.previousSha256 !== current.sha256) throw fork(own.id, name.id);
      return true;
    }
    if (!isLater && !isSameChain) throw fork(own.id, name.id);
    if (!isLater || startsBefore(header, shards)) await this.#checkSameHistory(point, own.id);
    if (!isLater || name.time <= own.time) return false;
    const previous = name.number === 1 ? undefined : await this.#predecessorOf(header);
    if (previous !== undefined && !mayPrecede(previous.shards, shards)) throw fork(own.id, name.id);
    if (!isSameChain && (previous === undefined || !haveSameData(previous.shards, shards)))
      await this.#checkAncestry(own, name);
    return true;
  }

  #checkSameHistory(point: SpooledPoint, otherId: string): Promise<void> {
    return SpooledPoint.use(this.#options, otherId, async (other) => {
      const [left, right] = [point.file.header, other.file.header];
      const isOrdered = mayPrecede(left.shards, right.shards) || mayPrecede(right.shards, left.shards);
      if (!isOrdered || !(await point.agreesWith(other))) throw fork(otherId, left.id);
    });
  }

  /** A primary that has returned to earlier disks can reach the same positions with other writes. */
  async #checkAncestry(own: PointName, name: PointName): Promise<void> {
    const { ancestry } = await describeBackup(this.#options.from, name.backupId, this.#options.verifyKey);
    if (ancestry instanceof BackupError) throw ancestry;
    if (ancestry === undefined) return;
    const ancestor = ancestry.ancestors.find(({ id }) => id === own.backupId);
    const endsEarlier = ancestor?.isClosed === true && ancestor.pointsUntil < own.time;
    if (endsEarlier || lacksAncestor(ancestry, { id: own.backupId, time: backupStartTime(own.backupId) }))
      throw fork(own.id, name.id);
  }

  async #predecessorOf({ id, previousSha256 }: PointHeader): Promise<PointHeader> {
    const { backupId, number, previousTag } = nameOf(id);
    const name = (await this.destination.points(backupId, number - 1, number - 1)).find(
      ({ tag }) => tag === previousTag,
    );
    if (name === undefined)
      throw new StandbyStop('missing-point', `the restore point before ${id} is missing: put its file back`);
    const { header, sha256 } = await readPointFile(this.#options.from, name.id);
    if (sha256 !== previousSha256) throw fork(name.id, id);
    return header;
  }

  /** A point has the users only if they differ from those of its predecessor, which the standby may have skipped. */
  async #stateOf(current: PointState, { file: { header, sha256 } }: SpooledPoint): Promise<PointState> {
    let auth = header.authSha256 === current.header.authSha256 ? current.auth : header.auth;
    for (let earlier = header; auth === undefined; auth = earlier.auth)
      earlier = await this.#predecessorOf(earlier);
    return {
      id: header.id,
      time: nameOf(header.id).time,
      sha256,
      header,
      auth: withSeenRevocations(auth, current.auth),
    };
  }

  #note(seen: PointRef | undefined): void {
    if (seen === undefined) return;
    if ('number' in seen) this.newestPointTime = Math.max(this.newestPointTime, seen.time);
    if (seen.time > (this.newest?.time ?? 0)) this.newest = { id: seen.id, time: seen.time };
  }
}

export function nameOf(id: string): PointName {
  return must(parsePointId(id), 'the ID of a restore point');
}

function unlessLocal(error: unknown): void {
  if (!LOCAL_PROBLEMS.has(problemOf(error)?.reason)) throw error;
}

function gap(from: string, to: string): Error {
  return new StandbyStop(
    'missing-point',
    `the changes between restore points ${from} and ${to} are missing, because points were removed or the primary lost its journal: put the files back, or run \`flotilla standby resync\``,
  );
}

function fork(one: string, other: string): Error {
  return new StandbyStop(
    'forked-point',
    `restore points ${one} and ${other} belong to different histories, because the primary was cloned or lost writes: move the files of the unwanted history away, or run \`flotilla standby resync\``,
  );
}
