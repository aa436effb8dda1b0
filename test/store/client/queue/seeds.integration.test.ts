import type { Prng } from '@flotilla/base';
import { type Db, type Job, JobError, type QueueWorker } from '@flotilla/client';
import { expect, test } from 'vitest';
import { planStorm, stormKinds } from '../../../../packages/testkit/src/user/storm.ts';
import { seedsOf } from '../../../support/seeds.ts';
import { codeOf, PREFIX, Scene, sleepIn } from './fixture.ts';
import { playSchedules } from './seeded-schedules.ts';

const FAULTS_MS = 4_000;
const JOBS = 16;
const ATTEMPTS = 3;
const WORKERS = 3;

interface Task {
  /** How long the job runs. */
  readonly ms: number;
  /** The number of its first attempts that throw. */
  readonly throws: number;
  readonly error: 'plain' | 'final' | 'delay';
  /** Whether it only returns, and calls no `complete`. */
  readonly returns: boolean;
}

interface WorkerProcess {
  readonly name: string;
  readonly db: Db;
  readonly worker: QueueWorker;
  /** Whether it runs several jobs, and does not count the attempts that fail after a stall. */
  readonly isShared: boolean;
  isClosed: boolean;
}

/** A call of a handler. */
interface Start {
  readonly attempt: number;
  readonly by: WorkerProcess;
  hasReturned: boolean;
  /** Whether its worker was frozen while this was the job's last start. */
  wasFrozen: boolean;
}

/** The faults may fail any call. */
function tolerate(error: unknown): void {
  if (!codeOf(error).startsWith('FLOTILLA_')) throw error;
}

class Run {
  readonly #scene: Scene;
  readonly #random: Prng;
  readonly #db: Db;
  readonly #starts = new Map<string, Start[]>();
  readonly #tasks = new Map<string, Task>();
  readonly #acknowledged: string[] = [];
  readonly #problems: string[] = [];
  readonly #workers: WorkerProcess[] = [];
  readonly #endMs: number;
  #started = 0;
  #hadSharedWorker = false;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#random = scene.random('queue');
    this.#db = scene.client('app').db;
    this.#endMs = scene.nowMs + FAULTS_MS;
  }

  async play(isRange: boolean): Promise<void> {
    const scene = this.#scene;
    for (let slot = 0; slot < WORKERS; slot++) this.#startWorker(slot);
    planStorm(scene.sim, 1, FAULTS_MS, stormKinds);
    await Promise.all([
      this.#produce(),
      this.#disturbWorkers(),
      this.#reshape(isRange),
      this.#audit(),
      playSchedules(scene, FAULTS_MS),
      scene.sleep(FAULTS_MS).then(() => scene.sim.heal()),
    ]);
    const hasTimers = () => this.#db.count({ prefix: `${PREFIX}t/` }).then(Boolean, () => true);
    await scene.until(async () => !(await hasTimers()), 60_000);
    await this.#check();
  }

  #startWorker(slot: number): void {
    const name = `w${++this.#started}`;
    const random = this.#random;
    // A short timeout turns lost replies into unknown outcomes.
    const timeoutMs = random.chance(0.5) ? 400 : 5_000;
    const db = this.#scene.clientWith(name, timeoutMs);
    this.#scene.process(name).clock.stepWall((random.below(3) - 1) * 3_600_000);
    const handler = async (job: Job<Task>): Promise<void> => {
      const start = { attempt: job.attempt, by: own, hasReturned: false, wasFrozen: false };
      const starts = [...(this.#starts.get(job.id) ?? []), start];
      this.#starts.set(job.id, starts);
      if (random.chance(0.15)) void this.#disturb(slot);
      // It usually ignores its signal, and sometimes the result of `complete`.
      const signal = random.chance(0.3) ? job.signal : undefined;
      await sleepIn(db, job.data.ms);
      if (signal?.aborted === true) return;
      if (job.attempt <= job.data.throws)
        throw job.data.error === 'plain'
          ? new Error('planned')
          : new JobError('planned', { final: job.data.error === 'final', delay: 200 });
      start.hasReturned = true;
      if (job.data.returns) return;
      const completion = job.complete(async (tx) => tx.append(`effect/${job.id}`, `${starts.length};`));
      await (random.chance(0.5) ? completion : completion.catch(() => {}));
    };
    const concurrency = 1 + random.below(3);
    const timeout = random.chance(0.3) ? { timeout: 1_000 } : {};
    const worker = db
      .queue<Task>('mail')
      .work(handler, { concurrency, ttl: 2_000, ...timeout, onError() {} });
    worker.done.catch((error) => this.#problems.push(`${name} has stopped: ${error}`));
    const own: WorkerProcess = {
      name,
      db,
      worker,
      isShared: concurrency > 1,
      isClosed: false,
    };
    this.#hadSharedWorker ||= own.isShared;
    this.#workers[slot] = own;
  }

  async #produce(): Promise<void> {
    const random = this.#random;
    const add = async (id: string): Promise<void> => {
      await this.#scene.sleep(random.below(FAULTS_MS));
      const task: Task = {
        ms: random.chance(0.3) ? random.below(1_500) : random.below(20),
        throws: random.chance(0.3) ? 1 + random.below(ATTEMPTS) : 0,
        error: random.chance(0.6) ? 'plain' : random.chance(0.5) ? 'final' : 'delay',
        returns: random.chance(0.3),
      };
      this.#tasks.set(id, task);
      const db = this.#db;
      const options = { id, attempts: ATTEMPTS, backoff: 50, delay: random.chance(0.2) ? 500 : 0 };
      await db.transaction(async (tx) => {
        tx.put(`order/${id}`, '');
        db.queue<Task>('mail').in(tx).add(task, options);
      });
      this.#acknowledged.push(id);
    };
    await Promise.all(Array.from({ length: JOBS }, (_, number) => add(`job ${number}`).catch(tolerate)));
  }

  async #disturbWorkers(): Promise<void> {
    while (this.#scene.nowMs < this.#endMs) {
      await this.#scene.sleep(this.#random.below(1_500));
      void this.#disturb(this.#random.below(WORKERS));
    }
  }

  /** Kills, freezes or closes a worker, or drops the replies to it. */
  async #disturb(slot: number): Promise<void> {
    const scene = this.#scene;
    await scene.sleep(this.#random.below(30));
    if (scene.nowMs >= this.#endMs) return;
    const own = this.#workers[slot] as WorkerProcess;
    const { name } = own;
    const victim = scene.process(name);
    const kind = this.#random.below(4);
    const ms = this.#random.below(3_500);
    if (kind === 0) {
      victim.crash();
      this.#startWorker(slot);
    } else if (kind === 1) {
      victim.gate.pause();
      for (const last of [...this.#starts.values()].map((starts) => starts.at(-1)))
        if (last?.by === own) last.wasFrozen = true;
      await scene.sleep(ms).then(() => victim.gate.resume());
    } else if (kind === 2) {
      own.isClosed = true;
      const timeout = 1 + this.#random.below(300);
      void (this.#random.chance(0.5)
        ? own.worker.close({ timeout })
        : own.db.close({ drain: true, timeout }));
      this.#startWorker(slot);
    } else await scene.sleep(ms).then(scene.loseReplies(name));
  }

  /** Moves and splits the shard of the queue. */
  async #reshape(isRange: boolean): Promise<void> {
    const { admin } = this.#db;
    const limit = { timeout: 2_000 };
    const move = async (): Promise<unknown> => {
      const { shard, gid } = await admin.where(`${PREFIX}t/`, limit);
      return admin.move(shard, 3 - gid, limit);
    };
    const split = (): Promise<unknown> =>
      isRange
        ? admin.splitAt(['order/', 'queue/', 'r'][this.#random.below(3)] as string, limit)
        : admin.doubleShards({ from: 2, ...limit });
    while (this.#scene.nowMs < this.#endMs) {
      await (this.#random.chance(0.6) ? move() : split()).catch(tolerate);
      await this.#scene.sleep(this.#random.below(1_500));
    }
  }

  /** At any instant, each job has exactly one timer or failure record, and each timer has its pointer. */
  async #audit(): Promise<void> {
    const raw = this.#db.namespace(PREFIX);
    while (this.#scene.nowMs < this.#endMs) {
      await this.#scene.sleep(500);
      const read = raw.transaction((tx) => tx.scan({}).toArray(), { timeout: 1_000 });
      const records = (await read.catch(tolerate)) ?? [];
      const of = (kind: string) => records.filter(({ key }) => key.startsWith(kind));
      const ids = (...kinds: string[]) =>
        kinds
          .flatMap(of)
          .map(({ key }) => key.split('/').at(-1))
          .sort();
      expect(ids('t/', 'failed/')).toEqual(ids('j/'));
      const pointed = of('w/').map(
        (it) => `t/${String(it.json<{ at: number }>().at).padStart(15, '0')}${it.key.slice(1)}`,
      );
      expect(pointed.sort()).toEqual(of('t/').map(({ key }) => key));
    }
  }

  async #check(): Promise<void> {
    // One instant, because an attempt that was frozen can still complete a failed job.
    const records = await this.#db.transaction((tx) => tx.scan({}).toArray());
    const under = (prefix: string) =>
      records.flatMap((it) =>
        it.key.startsWith(prefix) ? [{ key: it.key.slice(prefix.length), text: it.text() }] : [],
      );
    const keysUnder = (prefix: string) => under(prefix).map(({ key }) => key);
    const [orders, effects, failed] = [keysUnder('order/'), under('effect/'), keysUnder(`${PREFIX}failed/`)];
    expect(this.#problems).toEqual([]);
    expect(orders).toEqual(expect.arrayContaining(this.#acknowledged));
    const returned = [...this.#starts]
      .filter(
        ([id, starts]) =>
          this.#tasks.get(id)?.returns && starts.some((it) => it.hasReturned) && !failed.includes(id),
      )
      .map(([id]) => id);
    expect(
      [...effects.map(({ key }) => key), ...returned, ...failed].sort(),
      'one effect, return or failure per order',
    ).toEqual(orders);
    for (const [id, starts] of this.#starts)
      for (const [at, { attempt }] of starts.entries()) {
        const before = starts[at - 1];
        const mayRepeat =
          before?.by.isClosed === true ||
          (before?.wasFrozen === true && before.by.isShared) ||
          (attempt === ATTEMPTS && this.#hadSharedWorker);
        expect(
          attempt,
          `an attempt of ${id} repeats only after a close, or a shared stall or crash`,
        ).toBeGreaterThan((before?.attempt ?? 0) - (mayRepeat ? 1 : 0));
        expect(attempt).toBeLessThanOrEqual(ATTEMPTS);
      }
    for (const { key, text } of effects)
      expect(
        this.#starts.get(key)?.flatMap(({ hasReturned }, at) => (hasReturned ? [`${at + 1};`] : [])),
        `one finished start of ${key} commits`,
      ).toContain(text);
    expect(keysUnder(PREFIX).filter((key) => !key.startsWith('flotilla/'))).toEqual(
      ['failed/', 'j/'].flatMap((kind) => failed.map((id) => kind + id)),
    );
  }
}

/** An attempt fails after its worker was frozen, and is repeated. */
const STALL_SEED = 2027011187;

test.each([...seedsOf('queue-seeds'), STALL_SEED])(
  'every committed job ends with one effect or one failure record (seed %i)',
  (seed) => {
    const isRange = seed % 2 === 0;
    const scene = new Scene(seed, isRange ? 1 : 2, 2, { layout: isRange ? 'range' : 'hash' });
    return scene.play(() => new Run(scene).play(isRange));
  },
);
