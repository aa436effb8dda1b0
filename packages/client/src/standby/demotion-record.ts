import { createHash } from 'node:crypto';
import { BackupError, isNotFound } from '../backup/backup-error.ts';
import type { ArchiveStore } from '../backup/ports.ts';
import { callStore, readJson, writeJson } from '../backup/store-io.ts';
import type { Positions } from './positions.ts';
import type { PromotionPlan } from './types.ts';

/**
 * The files through which a demoted primary and its standby learn of each other. They are outside the backups, which may be
 * pruned meanwhile.
 *
 *   demotions/CLUSTER.json            the time of the last point, and a checksum of its positions
 *   demotions/CLUSTER-promoted.json   the ID of the standby that has taken over from that point
 */
export class DemotionRecord {
  readonly #store: ArchiveStore;
  readonly #demoted: string;
  readonly #promoted: string;

  constructor(store: ArchiveStore, clusterId: string) {
    const name = `demotions/${sha256Of(clusterId).slice(0, 32)}`;
    this.#store = store;
    this.#demoted = `${name}.json`;
    this.#promoted = `${name}-promoted.json`;
  }

  async write(time: number, shards: Positions): Promise<void> {
    if (await this.#isCoveredBy(time, shards)) return;
    await this.remove();
    await writeJson(this.#store, this.#demoted, { time, sha256: checksumOf(shards) });
  }

  /** Whether a point has all data and users of the demoted cluster. An unreadable record proves nothing. */
  async #isCoveredBy(time: number, shards: Positions): Promise<boolean> {
    const record = (await readJson(this.#store, this.#demoted).catch(unlessOfStore)) as
      | { time?: unknown; sha256?: unknown }
      | undefined;
    return record?.sha256 === checksumOf(shards) && time >= Number(record.time);
  }

  remove(): Promise<void> {
    return this.#delete(this.#demoted);
  }

  async notePromotion(clusterId: string): Promise<void> {
    if (!(await this.hasPromotion())) await writeJson(this.#store, this.#promoted, { clusterId });
  }

  /** Whether the standby `clusterId` would lose writes at a point. An unreadable note may be that of another standby. */
  async assess(
    clusterId: string,
    time: number,
    shards: Positions,
  ): Promise<Pick<PromotionPlan, 'isLossless' | 'successorClusterId'>> {
    const note = (await readJson(this.#store, this.#promoted).catch((error: unknown) =>
      isNotFound(error) ? { clusterId } : unlessOfStore(error),
    )) as { clusterId?: unknown } | undefined;
    const promotedId = typeof note?.clusterId === 'string' ? note.clusterId : undefined;
    if (promotedId !== clusterId) return { isLossless: false, successorClusterId: promotedId };
    return { isLossless: await this.#isCoveredBy(time, shards) };
  }

  async hasPromotion(): Promise<boolean> {
    try {
      await readJson(this.#store, this.#promoted);
      return true;
    } catch (error) {
      if (isNotFound(error)) return false;
      throw error;
    }
  }

  removePromotion(): Promise<void> {
    return this.#delete(this.#promoted);
  }

  #delete(name: string): Promise<void> {
    return callStore(`delete ${name}`, () => this.#store.delete(name));
  }
}

export function sha256Of(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

function checksumOf(shards: Positions): string {
  return sha256Of(shards.map(({ position, recordDigest: { hi, lo } }) => `${position} ${hi} ${lo}`).join());
}

function unlessOfStore(error: unknown): undefined {
  if (!(error instanceof BackupError)) throw error;
}
