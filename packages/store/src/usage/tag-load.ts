import { binaryText, must, type StoreId } from '@flotilla/base';
import {
  BUSY_TAGS_MAX,
  type BusyTag,
  controlFields,
  limits,
  readTagLoad,
  type TagLoad,
} from '@flotilla/wire';
import { bytes16, message, repeated } from '@flotilla/wire/layout';
import { success } from '../admin/replies.ts';
import { controlReport, missingStoresOf } from '../admin/survey.ts';
import { KeySet } from '../auth/key-set.ts';
import type { FeatureContext } from '../node/context.ts';
import { type RequestSampler, SAMPLE_MS, type SampledKey } from './request-sampler.ts';

/** Lets the timers of all stores end their samples. */
const MARGIN_MS = 50;

/** A user can have more prefixes than a control value has elements. */
const prefixList = message(repeated(bytes16(limits.keyBytes)));

/** Serves the busiest tags of all stores. Each store counts only the keys that the caller may read. */
export function serveTagLoad(context: FeatureContext, sampler: RequestSampler): void {
  const { admin, surveys, codec, timers, config, storeId } = context;
  const report = controlReport(codec, readTagLoad);
  const begin = surveys.define('tags-begin', report, () => {
    sampler.begin();
    return { tags: [], missingStores: [] };
  });
  const collect = surveys.define('tags', report, (params) => {
    const readable = new KeySet(prefixList.decode(controlFields.bytes(params.prefixes, 'prefixes')));
    const keys = sampler.latest?.filter(({ key }) => readable.has(key));
    return { tags: tagsOf(keys ?? [], storeId), missingStores: keys === undefined ? [storeId] : [] };
  });
  admin.serveAtCaller('tagLoad', ({ reply }, { access }) => {
    const params = { prefixes: prefixList.encode(access.rights.read.prefixes) };
    const done = (reports: ReadonlyMap<StoreId, TagLoad>): void => {
      const all = [...reports.values()];
      const missingStores = [
        ...missingStoresOf(config(), reports),
        ...all.flatMap((one) => one.missingStores),
      ];
      reply(success({ tags: merged(all.flatMap(({ tags }) => tags)), missingStores }));
    };
    // With the same params, a request that is too large fails now, while the router can still refuse it.
    begin(params, (begun) => {
      timers.set(SAMPLE_MS + MARGIN_MS, () => collect(params, done, [...begun.keys()]));
    });
  });
}

function tagsOf(keys: readonly SampledKey[], storeId: StoreId): BusyTag[] {
  return busiest(
    byTag(keys).map((ofTag) => {
      const reads = ofTag.filter(({ isWrite }) => !isWrite);
      const writes = ofTag.filter(({ isWrite }) => isWrite);
      const rates = { reads: rateOf(reads), writes: rateOf(writes) };
      return {
        tag: must(ofTag[0], 'a key').tag,
        storeId,
        ...rates,
        readMs: p99(reads),
        writeMs: p99(writes),
      };
    }),
  );
}

function merged(tags: readonly BusyTag[]): BusyTag[] {
  return busiest(
    byTag(tags).map((ofTag) =>
      ofTag.sort(busiestFirst).reduce((sum, { reads, writes, readMs, writeMs }) => ({
        tag: sum.tag,
        storeId: sum.storeId,
        reads: sum.reads + reads,
        writes: sum.writes + writes,
        readMs: higher(sum.readMs, readMs),
        writeMs: higher(sum.writeMs, writeMs),
      })),
    ),
  );
}

function byTag<T extends { readonly tag: Uint8Array }>(items: readonly T[]): T[][] {
  return [...Map.groupBy(items, ({ tag }) => binaryText(tag)).values()];
}

function busiest(tags: BusyTag[]): BusyTag[] {
  return tags.sort(busiestFirst).slice(0, BUSY_TAGS_MAX);
}

function busiestFirst(left: BusyTag, right: BusyTag): number {
  return right.reads + right.writes - left.reads - left.writes;
}

function higher(left: number | undefined, right: number | undefined): number | undefined {
  return left === undefined ? right : Math.max(left, right ?? 0);
}

function weightOf(keys: readonly SampledKey[]): number {
  return keys.reduce((sum, { weight }) => sum + weight, 0);
}

function rateOf(keys: readonly SampledKey[]): number {
  return Math.round((weightOf(keys) * 1_000) / SAMPLE_MS);
}

function p99(keys: readonly SampledKey[]): number | undefined {
  let slower = weightOf(keys) / 100;
  const timed = keys.map(({ weight, batch }) => ({ weight, ms: batch.latencyMs }));
  for (const { weight, ms } of timed.sort((left, right) => right.ms - left.ms)) {
    slower -= weight;
    if (slower < 0) return Math.round(ms * 100) / 100;
  }
  return undefined;
}
