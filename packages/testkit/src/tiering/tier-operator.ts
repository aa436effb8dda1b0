import { EMPTY_BYTES } from '@flotilla/base';
import type { Decision } from '../workload/operator.ts';
import { ARCHIVE_PREFIX } from './archive-worker.ts';

export const DESTINATION = 's3://simulated';

/** The prefixes of the rules. They overlap, and name keys of every workload. */
const PREFIXES = ['', ARCHIVE_PREFIX, `${ARCHIVE_PREFIX}1`, 'reg/', 'list/', 'watch/0/', 'append/'] as const;
const AGES_MS = [0, 0, 100, 1_000] as const;

/** Keeps most values subject to a rule, while it changes the rules, recalls values and starts passes. */
export const tierOperator: Decision = ({ random, config }) => {
  const tiering = config.extensions?.tiering;
  const plan = false;
  if (tiering === undefined)
    return { method: 'tierInit', params: { plan, destination: DESTINATION }, words: 'tier init' };
  const isOffloading = tiering.rules.some(({ prefix, afterMs }) => prefix === '' && afterMs !== undefined);
  const prefix = isOffloading ? (PREFIXES[random.below(PREFIXES.length)] as string) : '';
  const dice = random.below(100);
  if (dice < 30 || !isOffloading) {
    const afterMs = AGES_MS[random.below(AGES_MS.length)] as number;
    return { method: 'tierSet', params: { plan, prefix, afterMs }, words: `tier set "${prefix}" ${afterMs}` };
  }
  if (dice < 50) return { method: 'tierUnset', params: { plan, prefix }, words: `tier unset "${prefix}"` };
  // Both restart the passes and the collection, so they must be rare enough for a collection to finish.
  if (dice < 57) return { method: 'tierRecall', params: { plan, prefix }, words: `tier recall "${prefix}"` };
  if (dice < 62) return { method: 'tierRun', params: { plan }, words: 'tier run' };
  if (dice < 75) return { method: 'tierStatus', params: {}, words: 'tier status' };
  const shard = random.below(config.shards.length);
  return { method: 'verifyCold', params: { shard, cursor: EMPTY_BYTES }, words: `verify shard ${shard}` };
};
