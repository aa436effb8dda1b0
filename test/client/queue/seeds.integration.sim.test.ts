import process from 'node:process';
import type { Prng } from '@flotilla/base';
import { type Db, FlotillaError, type Job } from '@flotilla/client';
import { expect, test } from 'vitest';
import { planStorm, stormKinds } from '../../../packages/testkit/src/user/storm.ts';
import { keysOf, PREFIX, Scene, sleepIn } from './fixture.ts';

// FLOTILLA_SEED sets the first seed, and FLOTILLA_ROUNDS the number of seeds.
const FIRST_SEED = Number(process.env.FLOTILLA_SEED ?? 1);
const ROUNDS = Number(process.env.FLOTILLA_ROUNDS ?? 8);

const FAULTS_MS = 4_000;
const JOBS = 16;
const ATTEMPTS = 3;
const WORKERS = 3;

/** How long a job runs, and the number of its first attempts that throw. */
interface Task {
  readonly ms: number;
  readonly throws: number;
}

/** The faults may fail any call. */
function tolerate(error: unknown): void {
  if (!(error instanceof FlotillaError)) throw error;
}

class Run {
  readonly #scene: Scene;
  readonly #random: Prng;
  readonly #db: Db;
  /** The attempts of each job that reached a handler. */
  readonly #starts = new Map<string, number[]>();
  readonly #acknowledged: string[] = [];
  readonly #problems: string[] = [];
  readonly #workers: string[] = [];
  readonly #endMs: number;
  #started = 0;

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
      scene.sleep(FAULTS_MS).then(() => scene.sim.heal()),
    ]);
    const hasTimers = () => this.#db.count({ prefix: `${PREFIX}t/` }).then(Boolean, () => true);
    await scene.until(async () => !(await hasTimers()), 60_000);
    await this.#check();
  }

  #startWorker(slot: number): void {
    const name = `w${++this.#started}`;
    this.#workers[slot] = name;
    // A short timeout turns lost replies into unknown outcomes.
    const db = this.#scene.clientWith(name, this.#random.chance(0.5) ? 400 : 5_000);
    this.#scene.process(name).clock.stepWall((this.#random.below(3) - 1) * 3_600_000);
    const handler = async (job: Job<Task>): Promise<void> => {
      this.#starts.set(job.id, [...(this.#starts.get(job.id) ?? []), job.attempt]);
      if (this.#random.chance(0.15)) void this.#disturb(slot);
      // It ignores its signal, and sometimes the result of `complete`.
      await sleepIn(db, job.data.ms);
      if (job.attempt <= job.data.throws) throw new Error('planned');
      const completion = job.complete(async (tx) => tx.append(`effect/${job.id}`, String(job.attempt)));
      await (this.#random.chance(0.5) ? completion : completion.catch(() => {}));
    };
    const options = { concurrency: 1 + this.#random.below(3), ttl: 2_000, onError() {} };
    const worker = db.queue<Task>('mail').work(handler, options);
    worker.done.catch((error) => this.#problems.push(`${name} has stopped: ${error}`));
  }

  async #produce(): Promise<void> {
    const random = this.#random;
    const mail = this.#db.queue<Task>('mail');
    const add = async (id: string): Promise<void> => {
      await this.#scene.sleep(random.below(FAULTS_MS));
      const task = {
        ms: random.chance(0.3) ? random.below(1_500) : random.below(20),
        throws: random.chance(0.3) ? 1 + random.below(ATTEMPTS) : 0,
      };
      const options = { id, attempts: ATTEMPTS, backoff: 50, delay: random.chance(0.2) ? 500 : 0 };
      await this.#db.transaction(async (tx) => {
        tx.put(`order/${id}`, '');
        mail.in(tx).add(task, options);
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

  /** Kills or freezes a worker, or drops the replies to it. */
  async #disturb(slot: number): Promise<void> {
    const scene = this.#scene;
    await scene.sleep(this.#random.below(30));
    if (scene.nowMs >= this.#endMs) return;
    const name = this.#workers[slot] as string;
    const victim = scene.process(name);
    const kind = this.#random.below(3);
    const ms = this.#random.below(3_500);
    if (kind === 0) {
      victim.crash();
      this.#startWorker(slot);
    } else if (kind === 1) {
      victim.gate.pause();
      await scene.sleep(ms).then(() => victim.gate.resume());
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
        : admin.doubleShards({ from: 2, force: true, ...limit });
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
    const db = this.#db;
    const orders = (await db.namespace('order/').keys().toArray()).map(({ key }) => key);
    const effects = await db.namespace('effect/').scan().toArray();
    const failed = (await db.queue('mail').list('failed').toArray()).map(({ id }) => id);
    expect(this.#problems).toEqual([]);
    expect(orders).toEqual(expect.arrayContaining(this.#acknowledged));
    expect(
      [...effects.map(({ key }) => key), ...failed].sort(),
      'one effect or one failure per order',
    ).toEqual(orders);
    for (const [id, attempts] of this.#starts) {
      expect(new Set(attempts).size, `no attempt of ${id} starts twice`).toBe(attempts.length);
      expect(Math.max(...attempts)).toBeLessThanOrEqual(ATTEMPTS);
    }
    for (const effect of effects)
      expect(effect.text(), `only the last attempt of ${effect.key} commits`).toBe(
        String(Math.max(...(this.#starts.get(effect.key) ?? []))),
      );
    expect(await keysOf(db)).toEqual(['failed/', 'j/'].flatMap((kind) => failed.map((id) => kind + id)));
  }
}

test.each(Array.from({ length: ROUNDS }, (_, at) => FIRST_SEED + at))(
  'every committed job ends with one effect or one failure record (seed %i)',
  (seed) => {
    const isRange = seed % 2 === 0;
    const scene = new Scene(seed, isRange ? 1 : 2, 2, { layout: isRange ? 'range' : 'hash' });
    return scene.play(() => new Run(scene).play(isRange));
  },
);
