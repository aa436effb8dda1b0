import { constants } from 'node:os';
import { onShutdownSignal } from './shutdown-signals.ts';

/** What each signal does to a `flotilla` process (packages/cli/README.md#design). The libraries must not import this module. */

/** A service runs unattended. `lock` must outlive the command that it runs. */
export type ProcessKind = 'service' | 'lock' | 'command';

/**
 * - `stop`: an orderly stop. If the signal is repeated, the process ends at once.
 * - `drain`: an orderly stop, which a repetition does not shorten. A service manager and a supervisor may both send it.
 * - `terminate` and `suspend`: the default action of the operating system.
 */
export type SignalAction = 'stop' | 'drain' | 'ignore' | 'terminate' | 'suspend';

export const signalPolicy: Readonly<Record<string, Readonly<Record<ProcessKind, SignalAction>>>> = {
  SIGTERM: { service: 'drain', lock: 'stop', command: 'stop' },
  SIGINT: { service: 'stop', lock: 'stop', command: 'stop' },
  SIGHUP: { service: 'ignore', lock: 'stop', command: 'stop' },
  SIGQUIT: { service: 'terminate', lock: 'stop', command: 'terminate' },
  SIGTSTP: { service: 'suspend', lock: 'ignore', command: 'suspend' },
  SIGUSR1: { service: 'ignore', lock: 'ignore', command: 'ignore' },
  SIGUSR2: { service: 'ignore', lock: 'ignore', command: 'ignore' },
};

export interface StopHooks {
  /** Begins an orderly stop. */
  readonly stop: (signal: NodeJS.Signals) => void;
  /** Ends the work at once. Default: the process terminates, unless other work also handles the signal. */
  readonly force?: (signal: NodeJS.Signals) => void;
  readonly ignored?: (signal: NodeJS.Signals) => void;
}

/** Undefined until the arguments have been parsed. */
let processKind: ProcessKind | undefined;
let hasEarlyHangup = false;
/** One element for each piece of work that now handles the stop signals. */
const handlers = new Set<object>();

function signalsWith(kind: ProcessKind, ...actions: readonly SignalAction[]): NodeJS.Signals[] {
  return Object.entries(signalPolicy)
    .filter(([, row]) => actions.includes(row[kind]))
    .map(([signal]) => signal as NodeJS.Signals);
}

/** Whether the operator wants SIGUSR1 to open the inspector of Node.js, which has no authentication. */
export function allowsInspector(): boolean {
  return process.env.FLOTILLA_INSPECT_ON_SIGUSR1 === '1';
}

/** The shell's convention for a process that a signal has ended. */
export function exitCodeAfter(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

/** Sets the handlers that last as long as the process. An entry point calls this before it loads other code. */
export function applySignalPolicy(): void {
  for (const signal of signalsWith('command', 'ignore'))
    if (signal !== 'SIGUSR1' || !allowsInspector()) process.on(signal, () => {});
  // The kernel has no default actions for process 1. Other processes keep them, because they also end synchronous work.
  const signals = process.pid === 1 ? signalsWith('command', 'stop', 'terminate') : ['SIGHUP' as const];
  for (const signal of signals) process.on(signal, () => actByDefault(signal));
}

export function setProcessKind(kind: ProcessKind): void {
  processKind = kind;
  if (hasEarlyHangup) actByDefault('SIGHUP');
}

export function isService(): boolean {
  return processKind === 'service';
}

function actByDefault(signal: NodeJS.Signals): void {
  if (signal === 'SIGHUP' && processKind === undefined) hasEarlyHangup = true;
  else {
    const action = signalPolicy[signal]?.[processKind ?? 'command'];
    if (action === 'terminate' || (action !== 'ignore' && handlers.size === 0)) terminate(signal);
  }
}

function terminate(signal: NodeJS.Signals): never {
  process.removeAllListeners(signal);
  // A shell ends its script only if the signal itself has ended the command.
  if (process.platform !== 'win32') process.kill(process.pid, signal);
  process.exit(exitCodeAfter(signal));
}

function register(unlisten: () => void): () => void {
  handlers.add(unlisten);
  return () => {
    handlers.delete(unlisten);
    unlisten();
  };
}

function listen(signals: readonly NodeJS.Signals[], listener: (signal: NodeJS.Signals) => void): () => void {
  for (const signal of signals) process.on(signal, listener);
  return () => {
    for (const signal of signals) process.off(signal, listener);
  };
}

/** Lets work stop in order, until the returned function is called. Without such work, a stop signal ends the process. */
export function onStop(hooks: StopHooks, kind: ProcessKind = processKind ?? 'command'): () => void {
  const unlistenStop = onShutdownSignal(signalsWith(kind, 'stop', 'drain'), {
    asked: hooks.stop,
    askedAgain: (signal) => {
      if (signalPolicy[signal]?.[kind] === 'drain') return;
      if (hooks.force !== undefined) hooks.force(signal);
      else if (handlers.size === 1) terminate(signal);
    },
  });
  // The signals that every kind ignores belong to `applySignalPolicy`.
  const ignored = signalsWith(kind, 'ignore').filter((signal) => signalPolicy[signal]?.command !== 'ignore');
  const unlistenIgnored = listen(ignored, (signal) => hooks.ignored?.(signal));
  return register(() => {
    unlistenStop();
    unlistenIgnored();
  });
}

/** Passes each stop signal to a command that this process runs, until the returned function is called. */
export function forwardStopSignals(forward: (signal: NodeJS.Signals) => void): () => void {
  return register(listen(signalsWith('command', 'stop'), forward));
}
