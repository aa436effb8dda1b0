import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { LogSink } from '@flotilla/ports';
import { addressSpace } from '../../datadir/process-limits.ts';
import type { ReadSlots } from './read-slots.ts';

/** V8 ends the process if it cannot reserve the address space of a thread. */
const FREE_ADDRESS_BYTES_MIN = 2 ** 31;
const RETRY_MS = 60_000;

/** A thread first says that it is ready, and then names each slot whose last read it has ended. */
type ThreadMessage = 'ready' | number;

export interface ThreadOptions {
  /** Holds the table files. */
  readonly directory: string;
  readonly threadsMax: number;
  readonly log: LogSink;
}

/** Starts and ends the read threads. They do not keep the process alive. */
export class ReadThreads {
  readonly #options: ThreadOptions;
  readonly #slots: ReadSlots;
  readonly #onMessage: (message: ThreadMessage) => void;
  readonly #ready = new Set<Worker>();
  #starting: Worker | undefined;
  #mayStartAtMs = 0;

  constructor(options: ThreadOptions, slots: ReadSlots, onMessage: (message: ThreadMessage) => void) {
    this.#options = options;
    this.#slots = slots;
    this.#onMessage = onMessage;
  }

  get count(): number {
    return this.#ready.size;
  }

  /** Starts one more thread, unless one is starting. */
  grow(): void {
    const { directory, threadsMax } = this.#options;
    if (this.#starting !== undefined || this.count >= threadsMax || performance.now() < this.#mayStartAtMs)
      return;
    try {
      if (addressSpace().freeBytes < FREE_ADDRESS_BYTES_MIN) throw new Error('ulimit -v is too low');
      const worker = new Worker(new URL(`read-worker${extname(import.meta.url)}`, import.meta.url), {
        workerData: { ...this.#slots, directory },
        name: 'table-reader',
        execArgv: [],
        resourceLimits: { maxYoungGenerationSizeMb: 1, codeRangeSizeMb: 16 },
      });
      this.#starting = worker;
      worker.on('message', (message: ThreadMessage) => {
        this.#onMessage(message);
        if (this.#starting === worker) {
          this.#starting = undefined;
          this.#ready.add(worker);
        }
      });
      worker.on('error', (error) => {
        // The read that it had taken never ends, so the store goes on without prefetching.
        if (this.#ready.has(worker)) void this.close();
        this.#starting = undefined;
        this.#failed(error);
      });
      worker.unref();
    } catch (error) {
      this.#failed(error);
    }
  }

  /** Keeps one thread. No read may be in progress. Resolves once the others can take none. */
  async shrink(): Promise<void> {
    await this.#end([...this.#ready].slice(1));
  }

  async close(): Promise<void> {
    const starting = this.#starting === undefined ? [] : [this.#starting];
    this.#starting = undefined;
    this.#mayStartAtMs = Number.POSITIVE_INFINITY;
    await this.#end([...this.#ready, ...starting]);
  }

  #end(workers: readonly Worker[]): Promise<unknown> {
    for (const worker of workers) this.#ready.delete(worker);
    return Promise.all(workers.map((worker) => worker.terminate()));
  }

  #failed(error: unknown): void {
    this.#mayStartAtMs = Math.max(this.#mayStartAtMs, performance.now() + RETRY_MS);
    const isFinal = this.#mayStartAtMs === Number.POSITIVE_INFINITY;
    this.#options.log.log('warn', 'read-thread-failed', { why: String(error), isFinal });
  }
}
