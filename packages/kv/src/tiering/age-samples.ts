import { EMPTY_BYTES, u53At, Writer } from '@flotilla/base';
import type { Shard } from '../shards/shard.ts';
import { SystemItemType } from '../system/system-format.ts';
import type { SystemItems } from '../system/system-items.ts';

/**
 * A shard's revision at one log time. Records have no time, so a shard keeps samples in one system item: (time u53 ·
 * revision u53)…, oldest first. A record whose version is at most a sample's revision was written no later than its
 * time. An age is therefore never overestimated.
 */
interface Sample {
  readonly time: number;
  readonly revision: number;
}

/** Part of the entry format. */
const SAMPLES_MAX = 64;
const SAMPLE_BYTES = 16;

function samplesOf(items: SystemItems, shard: Shard): Sample[] {
  const payload = items.get(shard, SystemItemType.ages, EMPTY_BYTES) ?? EMPTY_BYTES;
  return Array.from({ length: Math.floor(payload.length / SAMPLE_BYTES) }, (_, at) => ({
    time: u53At(payload, at * SAMPLE_BYTES),
    revision: u53At(payload, at * SAMPLE_BYTES + 8),
  }));
}

/** Returns false if the shard has not changed since its last sample. */
export function addSample(items: SystemItems, shard: Shard, now: number): boolean {
  const samples = samplesOf(items, shard);
  if (samples.at(-1)?.revision === shard.revision) return false;
  shard.advanceRevision();
  samples.push({ time: now, revision: shard.revision });
  if (samples.length > SAMPLES_MAX) samples.splice(leastUseful(samples, now), 1);
  const out = new Writer(samples.length * SAMPLE_BYTES);
  for (const { time, revision } of samples) {
    out.u53(time);
    out.u53(revision);
  }
  items.put(shard, SystemItemType.ages, EMPTY_BYTES, out.take());
  return true;
}

/** The inner sample whose removal leaves the smallest gap in proportion to its age. */
function leastUseful(samples: readonly Sample[], now: number): number {
  const gaps = samples
    .slice(2)
    .map(({ time }, at) => (time - (samples[at] as Sample).time) / (now - time + 1));
  return 1 + gaps.indexOf(Math.min(...gaps));
}

/** Returns a function that gives the highest version that is known to have been written by a log time. */
export function versionsByTime(items: SystemItems, shard: Shard): (time: number) => number {
  const samples = samplesOf(items, shard);
  return (time) => samples.findLast((sample) => sample.time <= time)?.revision ?? 0;
}
