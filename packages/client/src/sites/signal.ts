import type { ClientCore } from '../core/index.ts';
import { errorOf } from '../errors.ts';

const signals = new WeakMap<ClientCore, AbortSignal>();

/** Returns the signal that a client and its views share. */
export function signalOf(core: ClientCore): AbortSignal {
  const known = signals.get(core);
  if (known !== undefined) return known;
  const controller = new AbortController();
  const { closure } = core;
  // The listeners run outside the core, but before any call rejects for the same reason.
  closure.onFirst = (reason) => void Promise.resolve().then(() => controller.abort(errorOf(reason)));
  if (closure.first !== undefined) controller.abort(errorOf(closure.first));
  signals.set(core, controller.signal);
  return controller.signal;
}
