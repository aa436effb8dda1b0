/**
 * Signals within this window count as one: the terminal and each wrapper process all deliver the same Ctrl-C.
 */
export const SAME_SIGNAL_MS = 1_000;

export interface ShutdownHooks {
  readonly asked: (signal: NodeJS.Signals) => void;
  /** Called for a signal that arrives after the window. */
  readonly askedAgain: (signal: NodeJS.Signals) => void;
}

/** Listens for shutdown signals. Returns a function that removes the listeners. */
export function onShutdownSignal(signals: readonly NodeJS.Signals[], hooks: ShutdownHooks): () => void {
  let firstMs: number | undefined;
  const onSignal = (signal: NodeJS.Signals): void => {
    const now = performance.now();
    if (firstMs === undefined) {
      firstMs = now;
      hooks.asked(signal);
    } else if (now - firstMs > SAME_SIGNAL_MS) hooks.askedAgain(signal);
  };
  for (const signal of signals) process.on(signal, onSignal);
  return () => {
    for (const signal of signals) process.off(signal, onSignal);
  };
}
