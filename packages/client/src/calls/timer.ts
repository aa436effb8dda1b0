import type { ClientCore } from '../core/index.ts';

/** Closing the client cancels the timer, so that it cannot keep the process running. */
export function setTimer(core: ClientCore, delayMs: number, callback: () => void): () => void {
  if (core.isEnded) return () => {};
  const cancel = (): void => {
    core.ports.timers.clear(timer);
    ignoreClose();
  };
  const timer = core.ports.timers.set(delayMs, () => {
    cancel();
    callback();
  });
  const ignoreClose = core.onClosed(cancel);
  return cancel;
}
