import { checkOptions, type OptionRules, UsageError } from '@flotilla/base';
import type { CallOptions } from './api.ts';
import type { Call } from './core/calls.ts';
import { AbortedError } from './core/errors.ts';
import { DEFAULT_TIMEOUT_MS } from './core/limits.ts';
import type { NodeCore } from './core/node-core.ts';

/** Calls share one listener per signal, because adding a listener takes time in proportion to those present. */
const callsBySignal = new WeakMap<AbortSignal, Set<Call>>();

/** Opens a call with the application's options, and returns its result as a promise. */
export function promisedCall<T>(
  core: NodeCore,
  rules: OptionRules<CallOptions>,
  options: CallOptions | undefined,
  begin: (call: Call) => void,
  defaultTimeoutMs: number = DEFAULT_TIMEOUT_MS,
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (options !== undefined) checkOptions('this call', options, rules);
    const timeoutMs = options?.timeoutMs ?? defaultTimeoutMs;
    const signal = options?.signal ?? undefined;
    if (typeof timeoutMs !== 'number' || !(timeoutMs > 0))
      throw new UsageError('timeoutMs must be a positive number');
    if (signal !== undefined && typeof signal.addEventListener !== 'function')
      throw new UsageError('signal must be an AbortSignal, such as controller.signal');
    if (signal?.aborted === true) throw new AbortedError('not-applied', signal.reason);
    const call = core.openCall(timeoutMs, (settled) => {
      if (signal !== undefined) unwatch(signal, call);
      if (settled.isOk) resolve(settled.value as T);
      else reject(settled.cause);
    });
    if (signal !== undefined) watch(signal, call);
    try {
      begin(call);
    } catch (cause) {
      call.reject(cause);
    }
  });
}

function watch(signal: AbortSignal, call: Call): void {
  const calls = callsBySignal.get(signal) ?? new Set();
  if (calls.size === 0) signal.addEventListener('abort', onAbort);
  callsBySignal.set(signal, calls.add(call));
}

function unwatch(signal: AbortSignal, call: Call): void {
  const calls = callsBySignal.get(signal);
  calls?.delete(call);
  if (calls?.size === 0) signal.removeEventListener('abort', onAbort);
}

function onAbort(this: AbortSignal): void {
  for (const call of callsBySignal.get(this) ?? []) call.reject(new AbortedError(call.outcome, this.reason));
}
