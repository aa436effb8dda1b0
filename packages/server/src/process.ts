import { setFlagsFromString } from 'node:v8';
import type { LogSink } from '@flotilla/ports';
import { errorText, PinoSink } from './adapters/pino-sink.ts';
import type { StoreConfig } from './config/settings.ts';
import type { StaticPages } from './http.ts';
import { onAskedToEnd } from './signals.ts';
import { type RunningStore, startStore } from './start-store.ts';

/** A store as a process of its own: signals, announcements, exit codes. */

/** A defect, or storage that cannot be trusted: whoever restarts processes should see that this one broke. */
export const EXIT_BROKEN = 70;

const READY_POLL_MS = 100;
/** Once it was ready only the log waits for a look, which goes through all groups. */
const READY_WATCH_MS = 1_000;

export interface ProcessHooks {
  /** Facts for whoever started the process: as an event, and in words. */
  readonly announce: (event: string, fields: Readonly<Record<string, unknown>>, text: string) => void;
  /** Standard input, if the end of it means that the parent is gone. */
  readonly parent: NodeJS.ReadStream | undefined;
  /** The console, by path. */
  readonly pages: StaticPages;
}

/**
 * A store lives on short-lived buffers. Without the first flag V8 marks the whole heap after every 64 MiB of them, however
 * many are free again; the second keeps marking from taking every core. Unlike the sizes of the heap, they can be set
 * while it runs, and so hold however a store is started.
 */
function tuneCollector(): void {
  setFlagsFromString('--external-memory-accounted-in-global-limit');
  setFlagsFromString('--concurrent-marking-max-worker-num=1');
}

/**
 * What runs once a turn is called a few hundred times a second, and V8 would take a minute to optimize it. With a third
 * of its usual threshold a store that has just started needs a fifth less processor time for small batches.
 */
function tuneCompiler(): void {
  setFlagsFromString('--invocation-count-for-turbofan=1000');
}

/** Runs until a signal; resolves to the exit code. Rejects if the store cannot start. */
export async function runStoreProcess(config: StoreConfig, hooks: ProcessHooks): Promise<number> {
  tuneCollector();
  tuneCompiler();
  const log = new PinoSink({ level: config.logLevel, storeId: config.id });
  process.on('exit', () => log.flush());
  guardProcess(log);
  const asked = askedToEnd();
  const parentGone = endOf(hooks.parent);
  const store = await startStore(config, {
    ...{ log, pages: hooks.pages },
    onFatal: (reason, code) => die(log, reason, code),
  });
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

/** Logs each change of readiness, with the reasons; calls back at the first time of being ready. Returns its end. */
function watchReadiness(store: RunningStore, firstReady: (text: string) => void): () => void {
  let before = '';
  let announced = false;
  const look = (): void => {
    const { ready, reasons } = store.node.readiness();
    timer = setTimeout(look, ready || announced ? READY_WATCH_MS : READY_POLL_MS);
    const now = ready ? 'ready' : reasons.join('; ');
    if (now === before) return;
    before = now;
    store.log.log('info', ready ? 'store-ready' : 'store-not-ready', { reasons });
    if (ready && !announced) firstReady('ready');
    announced ||= ready;
  };
  let timer = setTimeout(look, READY_POLL_MS);
  return () => clearTimeout(timer);
}

/** Resolves at the first request to end; an impatient second one ends the process at once. */
function askedToEnd(): Promise<string> {
  return new Promise((resolve) => {
    onAskedToEnd(['SIGTERM', 'SIGINT'], {
      asked: resolve,
      askedAgain: (signal) => {
        if (signal === 'SIGINT') process.exit(130);
      },
    });
  });
}

/** Resolves when the parent is gone; never, where there is none that matters. */
function endOf(parent: NodeJS.ReadStream | undefined): Promise<string> {
  return new Promise((resolve) => {
    if (parent === undefined) return;
    for (const event of ['end', 'close', 'error']) parent.on(event, () => resolve('the parent ended'));
    parent.resume();
  });
}

/** What nobody caught leaves a state that nobody understands: the process ends and says so. */
function guardProcess(log: LogSink): void {
  const stop = (error: unknown): void => {
    const stack = error instanceof Error ? error.stack : undefined;
    log.log('error', 'defect', { error: errorText(error), stack });
    die(log, `a defect in flotilla: ${errorText(error)}`, EXIT_BROKEN);
  };
  process.on('uncaughtException', stop);
  process.on('unhandledRejection', stop);
  // A terminal that went away must not end a store; its end is decided by signals.
  process.on('SIGHUP', () => log.log('info', 'hangup-ignored', {}));
}

function die(log: LogSink, reason: string, exitCode: number): never {
  log.log('error', 'fatal', { reason, exitCode });
  process.exit(exitCode);
}
