import type { Prng } from '@flotilla/base';
import type { AdminMethod, AdminParams, ClusterConfig } from '@flotilla/wire';
import type { EventLog } from '../world/event-log.ts';
import type { SimClient } from '../world/sim-client.ts';

/** A request of an operator. */
export type OperatorRequest = {
  readonly [M in AdminMethod]: {
    readonly method: M;
    readonly params: Omit<AdminParams[M], 'requestId'>;
    /** Description for the event log. */
    readonly words: string;
  } & {
    /** A follow-up request, sent while this change is still in progress. */
    readonly soonThen?: Decision;
  };
}[AdminMethod];

/** Chooses the next request, or returns undefined to skip a round. */
export type Decision = (situation: DecisionContext) => OperatorRequest | undefined;

/** The inputs of a decision. */
interface DecisionContext {
  readonly random: Prng;
  readonly stores: readonly string[];
  /** The latest config. Using older ones would not produce additional kinds of request. */
  readonly config: ClusterConfig;
  /** Replica count of new groups. If disks can be lost, no group may depend on a single store. */
  readonly replicasMin: number;
  readonly replicasMax: number;
}

export interface OperatorOptions {
  readonly name: string;
  readonly client: SimClient;
  readonly random: Prng;
  readonly events: EventLog;
  readonly stores: readonly string[];
  readonly config: () => ClusterConfig | undefined;
  readonly meanPauseMs: number;
  readonly replicasMin: number;
  readonly replicasMax: number;
  readonly decide: Decision;
}

const DEADLINE_MS = 5_000;
const SOON_MS_MAX = 400;

/**
 * A simulated operator that repeatedly chooses an admin request, sends it, awaits the response and pauses.
 */
export class Operator {
  readonly #options: OperatorOptions;
  #stopped = false;
  isBusy = false;

  constructor(parts: OperatorOptions) {
    this.#options = parts;
  }

  start(): void {
    const { random, meanPauseMs, decide } = this.#options;
    this.#later((0.3 + 1.4 * random.unit()) * meanPauseMs, decide);
  }

  stop(): void {
    this.#stopped = true;
  }

  #later(pauseMs: number, decide: Decision): void {
    this.#options.client.timers.set(pauseMs, () => {
      if (!this.#stopped) this.#next(decide);
    });
  }

  #next(decide: Decision): void {
    const { client, random, stores, replicasMin, replicasMax } = this.#options;
    const config = this.#options.config();
    const request = config && decide({ random, stores, config, replicasMin, replicasMax });
    if (request === undefined) {
      this.start();
      return;
    }
    this.isBusy = true;
    const { core } = client;
    // Read-only requests ignore the request ID.
    const params = { requestId: core.requestId(), ...request.params } as AdminParams[AdminMethod];
    core.admin(request.method, params, core.deadlineMs(DEADLINE_MS), (call) => {
      this.#done(request, call.failure?.message);
    });
  }

  #done({ words, soonThen }: OperatorRequest, failure: string | undefined): void {
    this.isBusy = false;
    const { name, events, random } = this.#options;
    events.tell(() => `${name}: ${words}: ${failure ?? 'done'}`);
    if (this.#stopped) return;
    if (soonThen === undefined) this.start();
    else this.#later(random.unit() ** 2 * SOON_MS_MAX, soonThen);
  }
}
