import type { StoreId } from '@flotilla/base';
import {
  type AdminMethod,
  type AdminParams,
  type AdminResults,
  type ClusterConfig,
  readConfig,
} from '@flotilla/wire';
import type { ClientCore } from '../core/index.ts';
import { errorOf } from '../errors.ts';
import { checkOptions } from '../options/check.ts';
import { adminCallRules, adminPlanRules } from '../options/rules.ts';
import { type CallOptions, checkSignal, timeoutOf, watchSignal } from '../promise-operations.ts';
import { rejection } from '../rejection.ts';
import { refusal } from './pending.ts';

export async function adminCall<M extends AdminMethod>(
  core: ClientCore,
  method: M,
  params: AdminParams[M],
  options: CallOptions,
): Promise<AdminResults[M]> {
  return (await adminAnswer(core, method, params, options)).result;
}

/** Returns a result and the store that sent it. With `store`, no other store is asked. */
export function adminAnswer<M extends AdminMethod>(
  core: ClientCore,
  method: M,
  params: AdminParams[M],
  options: CallOptions,
  store?: StoreId,
): Promise<{ readonly result: AdminResults[M]; readonly storeId: StoreId | undefined }> {
  return (
    refusal(core) ??
    new Promise((resolve) => {
      checkOptions(`admin.${method}`, options, 'plan' in params ? adminPlanRules : adminCallRules);
      checkSignal(options.signal);
      let unwatch: (() => void) | undefined;
      let isDone = false;
      const deadlineMs = core.deadlineMs(timeoutOf(options));
      core.work.begin();
      const call = core.admin(
        method,
        params,
        deadlineMs,
        (ended) => {
          isDone = true;
          unwatch?.();
          core.work.end();
          if (ended.failure !== undefined) resolve(rejection(errorOf(ended.failure)));
          else resolve({ result: ended.result as AdminResults[M], storeId: ended.storeId });
        },
        store,
      );
      if (!isDone) unwatch = watchSignal(options.signal, call);
    })
  );
}

export async function fetchConfig(core: ClientCore, call: CallOptions): Promise<ClusterConfig> {
  return readConfig((await adminCall(core, 'config', { number: undefined }, call)).config);
}
