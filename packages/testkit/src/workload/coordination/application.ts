import { type Prng, runTask, type Task } from '@flotilla/base';
import type { SimCluster } from '../../sim-cluster.ts';
import type { SimClient } from '../../world/sim-client.ts';
import type { Activity } from './activity.ts';
import { Caller, type CallerContext, ReadFailed } from './caller.ts';

/** Mean time between two faults of one client. */
const FAULT_INTERVAL_MS = 2_000;
const RESTART_MS_MAX = 500;
/** The durations of pauses and cuts, on both sides of the time after which a leader settles an intent. */
const DURATIONS_MS = [100, 400, 800, 1_300, 2_500] as const;

export interface ApplicationOptions {
  readonly name: string;
  readonly cluster: SimCluster;
  readonly random: Prng;
  readonly context: CallerContext;
  readonly activities: readonly Activity[];
  readonly callers: number;
  /** Mean pause of a caller between two operations. */
  readonly thinkMs: number;
}

/** Runs an operation. Returns false if a failed read ended it. */
export function* attempt(operation: Task): Task<boolean> {
  try {
    yield* operation;
    return true;
  } catch (error) {
    if (error instanceof ReadFailed) return false;
    throw error;
  }
}

/** A client process whose callers run the activities. During some commits it crashes, closes, pauses or loses the replies. */
export class Application {
  readonly #options: ApplicationOptions;
  #client: SimClient;
  #runs = 0;
  #running = 0;
  #faultAtMs = 0;
  #isStopped = false;

  constructor(options: ApplicationOptions) {
    this.#options = options;
    this.#client = options.cluster.addClient(options.name);
    this.#startCallers();
  }

  get isBusy(): boolean {
    return this.#running > 0;
  }

  /** Starts no more operations and injects no more faults. */
  stop(): void {
    this.#isStopped = true;
    this.#client.gate.resume();
  }

  #startCallers(): void {
    const { name, random, context, callers } = this.#options;
    const { timers } = this.#client;
    for (let at = 1; at <= callers; at++) {
      const caller = new Caller(`${name}.${at}`, this.#client, random.fork(`${this.#runs} ${at}`), context);
      caller.onCommit = () => this.#commitStarts();
      runTask(this.#work(caller), { schedule: (step) => timers.soon(step) });
    }
    this.#running = callers;
    this.#planFault();
  }

  *#work(caller: Caller): Task {
    const { activities, thinkMs } = this.#options;
    for (;;) {
      yield* caller.sleep(-Math.log(1 - caller.random.unit()) * thinkMs);
      if (this.#isStopped) break;
      yield* attempt(caller.pick(activities).step(caller));
    }
    this.#running--;
  }

  #planFault(): void {
    const { cluster, random } = this.#options;
    this.#faultAtMs = cluster.world.time.monoMs() + 2 * FAULT_INTERVAL_MS * random.unit();
  }

  /**
   * Schedules a fault during a commit, if one is due. The delay ranges from 0.1 to 30 ms, to reach every step of a
   * commit on both fast and slow clusters.
   */
  #commitStarts(): void {
    const { cluster, random } = this.#options;
    const { time } = cluster.world;
    if (time.monoMs() < this.#faultAtMs) return;
    this.#faultAtMs = Number.POSITIVE_INFINITY;
    time.set(0.1 * 300 ** random.unit(), () => {
      if (this.#isStopped) return;
      const dice = random.below(3);
      if (dice === 0) this.#crash();
      else if (dice === 1) this.#pause();
      else this.#loseReplies();
    });
  }

  #crash(): void {
    const { name, cluster, random, context } = this.#options;
    context.counts.clientCrashes++;
    const closes = this.#runs % 2 === 1;
    context.events.tell(`fault: client ${name} ${closes ? 'closes and exits' : 'crashes'}`);
    if (closes) {
      this.#client.core.close();
      // The network still delivers the final commands.
      this.#client.gate.die();
    } else this.#client.crash();
    cluster.world.time.set(random.unit() * RESTART_MS_MAX, () => {
      if (closes) this.#client.crash();
      this.#client = cluster.restartClient(this.#client, ++this.#runs);
      this.#startCallers();
    });
  }

  #pause(): void {
    const { name, cluster, random, context } = this.#options;
    const { gate } = this.#client;
    const pauseMs = DURATIONS_MS[random.below(DURATIONS_MS.length)] as number;
    context.counts.clientPauses++;
    context.events.tell(`fault: client ${name} pauses for ${pauseMs} ms`);
    gate.pause();
    cluster.world.time.set(pauseMs, () => {
      this.#planFault();
      gate.resume();
    });
  }

  /**
   * Drops the replies to the client for a while. The stores still execute the client's commands, but it must repeat
   * them or give up without an answer.
   */
  #loseReplies(): void {
    const { name, cluster, random, context } = this.#options;
    const { links, time } = cluster.world;
    const cutMs = DURATIONS_MS[random.below(DURATIONS_MS.length)] as number;
    const cut = `replies to ${name}`;
    context.events.tell(`fault: client ${name} receives nothing for ${cutMs} ms`);
    links.cut(
      cut,
      cluster.stores.map(({ id }) => `${id}>${name}`),
    );
    time.set(cutMs, () => {
      this.#planFault();
      links.heal(cut);
    });
  }
}
