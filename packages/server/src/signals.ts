/** One Ctrl-C comes several times within this: from the terminal, and from each wrapper that passes it on. */
export const SAME_SIGNAL_MS = 1_000;

export interface EndHooks {
  readonly asked: (signal: NodeJS.Signals) => void;
  /** A later signal, which is no copy of the first. */
  readonly askedAgain: (signal: NodeJS.Signals) => void;
}

/** Listens for the signals that ask a process to end. Returns the end of the listening. */
export function onAskedToEnd(signals: readonly NodeJS.Signals[], hooks: EndHooks): () => void {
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
