import type { AdminParams, ChangeResult } from '@flotilla/wire';
import { keyRule } from '@flotilla/wire/internal/extent';
import { missingBounds } from '@flotilla/wire/internal/placed-ranges';
import { adminCall, fetchConfig } from '../calls/admin-call.ts';
import type { ClientCore } from '../core/index.ts';
import { RefusedError } from '../errors.ts';
import { runSplits, type SplitOptions } from './run-splits.ts';
import type { SplitGoal } from './split-goals.ts';

/** Sets or removes a placement rule. Splits cannot be undone, so they start only once the controller has no other objection. */
export async function placePrefix(
  core: ClientCore,
  params: AdminParams['placePrefix'],
  options: SplitOptions & { readonly plan?: boolean | undefined },
): Promise<ChangeResult> {
  const { onProgress, plan, ...call } = options;
  const planned = { ...call, plan };
  try {
    return await adminCall(core, 'placePrefix', params, planned);
  } catch (error) {
    if (!(error instanceof RefusedError) || error.reason !== 'needs-splits') throw error;
    if (params.plan) {
      const { number } = await fetchConfig(core, call);
      return { configNumber: number, changed: true, message: error.message, plan: undefined };
    }
  }
  const goal: SplitGoal = (config) => {
    const bounds = missingBounds(config, params.prefix);
    return bounds[0] && { shard: bounds[0].shard, rule: keyRule(bounds[0].key), remaining: bounds.length };
  };
  await runSplits(core, goal, { ...call, onProgress });
  return adminCall(core, 'placePrefix', { ...params, requestId: core.requestId() }, call);
}
