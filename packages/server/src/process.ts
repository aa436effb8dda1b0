import { writeSync } from 'node:fs';
import { fileProblemOf } from '@flotilla/base';
import { DiskReadError, type LogSink } from '@flotilla/ports';
import { errorText, PinoSink } from './adapters/pino-sink.ts';
import { isMemorySmall } from './config/memory.ts';
import type { StoreConfig } from './config/settings.ts';
import {
  DESCRIPTOR_ADVICE,
  isDescriptorShortage,
  withDescriptorAdvice,
} from './health/descriptor-shortage.ts';
import type { StaticPages } from './http.ts';
import { setAllocatorThresholds } from './memory/allocator.ts';
import { collectAfterBursts } from './memory/idle-collection.ts';
import { collectLessOften } from './memory/v8-flag.ts';
import { exitCodeAfter, onStop } from './signal-policy.ts';
import { type RunningStore, type StartHooks, startStore } from './start-store.ts';

/** Runs a store as a process: signals, lifecycle events and exit codes. */

/** The exit code for an internal error or a storage failure. */
const EXIT_BROKEN = 70;

/** Once a V8 flag has changed, Node no longer uses the code cache of its own modules, so the store starts first. */
const FLAG_DELAY_MS = 2_000;
const READY_POLL_MS = 100;
/** A readiness check visits every group. After startup it only feeds the log, so it runs less often. */
const READY_WATCH_MS = 1_000;

export interface ProcessHooks {
  /** Reports a lifecycle event to the parent, in structured and text form. */
  readonly announce: (event: string, fields: Readonly<Record<string, unknown>>, text: string) => void;
  /** Standard input, if its EOF means that the parent has exited. */
  readonly parent: NodeJS.ReadStream | undefined;
  /** Console files by path. */
  readonly pages: StaticPages;
  /** `flotilla dev` started the store. */
  readonly isDev?: boolean;
  /** The descriptor of the log. Default: standard error. */
  readonly logFd?: number | undefined;
  /** Returns the settings that a start would have now. */
  readonly readSettings?: (() => Promise<StoreConfig>) | undefined;
  readonly settingsFile?: StartHooks['settingsFile'];
}

/** Runs until a signal; resolves to the exit code. Rejects if the store cannot start. */
export async function runStoreProcess(config: StoreConfig, hooks: ProcessHooks): Promise<number> {
  // Under overload, the free blocks that glibc keeps by default would exceed a small container (docs/internals/memory.md#small-containers).
  if (isMemorySmall()) setAllocatorThresholds();
  setTimeout(collectLessOften, FLAG_DELAY_MS).unref();
  const { logFd } = hooks;
  const log = new PinoSink({
    level: config.logLevel,
    storeId: config.id,
    ...(logFd !== undefined && { write: (bytes: Uint8Array) => writeSync(logFd, bytes) }),
  });
  process.on('exit', () => log.flush());
  guardProcess(log);
  const asked = shutdownSignal(log);
  const parentGone = parentExit(hooks.parent);
  const store = await startStore(config, {
    log,
    pages: hooks.pages,
    isDev: hooks.isDev === true,
    readSettings: hooks.readSettings,
    settingsFile: hooks.settingsFile,
    onFatal: (reason, code) => die(log, withDescriptorAdvice(reason), code),
  });
  collectAfterBursts(store.log);
  const { address } = store;
  const fields = { id: config.id, address, pid: process.pid };
  hooks.announce('listening', fields, `store ${config.id} listens on ${address}, data in ${config.data}`);
  const unwatch = watchReadiness(store, (text) =>
    hooks.announce('ready', fields, `store ${config.id} is ${text}`),
  );
  void parentGone.then(() => store.stopNow());
  const reason = await Promise.race([asked, parentGone]);
  unwatch();
  log.log('info', 'stop-asked', { reason });
  await store.stop();
  hooks.announce('stopped', fields, `store ${config.id} stopped`);
  return 0;
}

/** Logs readiness changes and calls `firstReady` once. Returns a function that stops watching. */
function watchReadiness(store: RunningStore, firstReady: (text: string) => void): () => void {
  let before = '';
  let announced = false;
  const poll = (): void => {
    const { ready, reasons } = store.node.readiness();
    timer = setTimeout(poll, ready || announced ? READY_WATCH_MS : READY_POLL_MS);
    // A reason that has only lasted longer is not a change.
    const now = ready ? 'ready' : reasons.join('; ').replaceAll(/stuck for [^:]+/g, '');
    if (now === before) return;
    before = now;
    store.log.log('info', ready ? 'store-ready' : 'store-not-ready', { reasons });
    if (ready && !announced) firstReady('ready');
    announced ||= ready;
  };
  let timer = setTimeout(poll, READY_POLL_MS);
  return () => clearTimeout(timer);
}

/** Resolves on the first shutdown signal. A later SIGINT exits immediately. */
function shutdownSignal(log: LogSink): Promise<string> {
  return new Promise((resolve) => {
    onStop(
      {
        stop: resolve,
        force: (signal) => process.exit(exitCodeAfter(signal)),
        ignored: () => log.log('info', 'hangup-ignored', {}),
      },
      'service',
    );
  });
}

/** Resolves when the parent exits, or never if there is no parent to watch. */
function parentExit(parent: NodeJS.ReadStream | undefined): Promise<string> {
  return new Promise((resolve) => {
    if (parent === undefined) return;
    for (const event of ['end', 'close', 'error']) parent.on(event, () => resolve('the parent ended'));
    parent.resume();
  });
}

/** Logs and exits on an uncaught error, after which the state cannot be trusted. */
function guardProcess(log: LogSink): void {
  const stop = (error: unknown): void => {
    if (error instanceof DiskReadError) die(log, error.message, EXIT_BROKEN);
    if (isDescriptorShortage(error)) die(log, `${errorText(error)}. ${DESCRIPTOR_ADVICE}`, EXIT_BROKEN);
    const stack = error instanceof Error ? error.stack : undefined;
    const problem = fileProblemOf(error);
    log.log('error', problem === undefined ? 'defect' : 'file-error', { error: errorText(error), stack });
    die(log, problem?.text ?? `internal error (a bug in flotilla): ${errorText(error)}`, EXIT_BROKEN);
  };
  process.on('uncaughtException', stop);
  process.on('unhandledRejection', stop);
}

function die(log: LogSink, reason: string, exitCode: number): never {
  log.log('error', 'fatal', { reason, exitCode });
  process.exit(exitCode);
}
