import { EMPTY_BYTES } from '@flotilla/base';
import type { BackupPage, BackupPageResult } from '@flotilla/wire';
import { type Answer, type ClientCore, Cut } from '../../core/index.ts';
import { errorOf } from '../../errors.ts';
import { checkSignal, watchSignal } from '../../promise-operations.ts';
import { rejection } from '../../rejection.ts';
import { readClusterAncestry } from './cluster-ancestry.ts';
import { publishedOrigins } from './origins.ts';
import type { BackupCut } from './ports.ts';

export interface CutOptions {
  /** Aborts the opening, and later the reading of pages. */
  readonly signal?: AbortSignal | undefined;
}

/** Yields the pages of a shard. Each page is requested while the caller processes the one before it. */
async function* pagesOf(cut: Cut, shard: number, valuesAbove: number): AsyncGenerator<BackupPage> {
  const read = (cursor: Uint8Array): Promise<Answer<BackupPageResult>> =>
    new Promise((resolve) => cut.page(shard, valuesAbove, cursor, resolve));
  let reading: Promise<Answer<BackupPageResult>> | undefined = read(EMPTY_BYTES);
  while (reading !== undefined) {
    const answer: Answer<BackupPageResult> = await reading;
    if (answer.failure !== undefined) throw errorOf(answer.failure);
    const { page, next }: BackupPageResult = answer.value;
    reading = next && read(next);
    yield page;
  }
}

/** Fixes one instant across all shards. The caller must close the cut, because its shards cannot move until then. */
export async function openCut(core: ClientCore, { signal }: CutOptions = {}): Promise<BackupCut> {
  checkSignal(signal);
  const opened = Promise.withResolvers<void>();
  const cut = new Cut(core, () => opened.resolve());
  const unwatch = watchSignal(signal, cut);
  const close = (completed?: { readonly id: string }): Promise<void> =>
    new Promise((resolve) => {
      unwatch();
      cut.close(completed?.id, (failure) => resolve(failure && rejection(errorOf(failure))));
    });
  cut.start();
  await opened.promise;
  const { failure } = cut;
  if (failure !== undefined) {
    await close();
    throw errorOf(failure);
  }
  const call = signal === undefined ? {} : { signal };
  const origins = await publishedOrigins(core, cut.shards.length, call).catch(async (error: unknown) => {
    await close();
    throw error;
  });
  return {
    clusterId: core.clusterId,
    shardCount: cut.shards.length,
    origins,
    attempt: cut.attempt,
    shards: cut.shards.map(({ gid: _, ...mark }) => mark),
    pages: (shard, valuesAbove) => pagesOf(cut, shard, valuesAbove),
    async ancestry() {
      const archivedAt = await new Promise<Answer<number>>((resolve) => cut.archivedAt(resolve));
      if (archivedAt.failure !== undefined) throw errorOf(archivedAt.failure);
      return readClusterAncestry(core, archivedAt.value, call);
    },
    release: async (shard) => cut.release(shard),
    close,
  };
}
