import assert from 'node:assert/strict';
import type { Db, Queue } from '@flotilla/client';
import { pause, until } from '../../support/process/waits.ts';
import { COMPLETED, EFFECTS, type JobData, QUEUE, QUEUE_PREFIX } from './application.ts';

const BATCH = 250;
/** A slow feed adds this share of its remaining jobs in each interval, so that even a few hundred last for half a minute. */
const SLOW_FEED = { share: 1 / 150, intervalMs: 100 };
const ATTEMPTS = 10;
const POLL_MS = 250;
const STALL_MS = 120_000;

export interface Effect {
  readonly worker: string;
  readonly attempt: number;
}

function idOf(job: number): string {
  return `${job}`.padStart(7, '0');
}

function parseEffect(id: string, text: string): Effect {
  const [, worker, attempt] = /^(\w+):(\d+);$/.exec(text) ?? [];
  assert.ok(worker !== undefined, `job ${id} must have one effect, but has "${text}"`);
  return { worker, attempt: Number(attempt) };
}

/** Adds numbered jobs as the producer, and reads their effects as the administrator. */
export class Jobs {
  /** Includes the jobs of a transaction that is still running. */
  added = 0;
  readonly #producer: Db;
  readonly #root: Db;
  readonly #queue: Queue<JobData>;
  readonly #freezing = new Set<number>();

  constructor(producer: Db, root: Db) {
    this.#producer = producer;
    this.#root = root;
    this.#queue = producer.queue<JobData>(QUEUE);
  }

  /** Adds jobs until there have been `total`. It does so slowly while `isSlow`. */
  async feed(total: number, isSlow: () => boolean): Promise<void> {
    while (this.added < total) {
      const left = total - this.added;
      const count = Math.min(BATCH, isSlow() ? Math.ceil(left * SLOW_FEED.share) : left);
      const first = this.added;
      this.added += count;
      await this.#producer.transaction(async (tx) => {
        for (let job = first; job < first + count; job++)
          this.#queue.in(tx).add({ freezes: this.#freezing.has(job) }, { id: idOf(job), attempts: ATTEMPTS });
      });
      if (isSlow()) await pause(SLOW_FEED.intervalMs);
    }
  }

  /** Makes the next job that is added freeze its worker, and returns its ID. */
  markNext(): string {
    this.#freezing.add(this.added);
    return idOf(this.added);
  }

  async completed(): Promise<number> {
    return Number((await this.#root.get(COMPLETED))?.text() ?? 0);
  }

  /** Waits until `total` jobs are completed, for as long as they make progress. */
  async waitFor(total: number): Promise<void> {
    for (let count = await this.completed(); count < total;) {
      const before = count;
      const poll = async (): Promise<number | false> => {
        await pause(POLL_MS);
        const now = await this.completed();
        return now > before && now;
      };
      count = await until(`more than ${before} completed jobs`, poll, STALL_MS);
    }
  }

  /** Waits for the effect of a job. */
  async effectOf(id: string): Promise<Effect> {
    const record = await until(`the effect of job ${id}`, () => this.#root.get(EFFECTS + id), STALL_MS);
    return parseEffect(id, record.text());
  }

  /** Checks that each job has one effect and has left the queue. Returns how many took several attempts. */
  async check(): Promise<number> {
    let [count, repeated] = [0, 0];
    for await (const record of this.#root.scan({ prefix: EFFECTS })) {
      const id = idOf(count++);
      assert.equal(record.key, EFFECTS + id, `job ${id} has no effect`);
      if (parseEffect(id, record.text()).attempt > 1) repeated++;
    }
    assert.equal(count, this.added, 'the number of effects');
    assert.equal(await this.completed(), this.added, 'the shared counter');
    const left = await Array.fromAsync(this.#root.keys({ prefix: QUEUE_PREFIX }), ({ key }) => key);
    assert.deepEqual(
      left.filter((key) => /\/\d{7}$/.test(key)),
      [],
      'records of completed jobs remain',
    );
    return repeated;
  }
}
