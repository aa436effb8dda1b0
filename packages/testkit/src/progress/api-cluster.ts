import { createHash } from 'node:crypto';
import { must, type Prng } from '@flotilla/base';
import { Db } from '@flotilla/client';
import type { ClientCore } from '@flotilla/client/core';
import { DataGroup } from '@flotilla/kv';
import type { ClusterConfig } from '@flotilla/wire';
import { asFailure, CheckFailure } from '../checkers/failure.ts';
import { type ClusterOptions, SimCluster } from '../sim-cluster.ts';
import { Programs, WakingGate } from '../user/programs.ts';

const STORES = 4;
const CLIENT_TIMEOUT_MS = 10_000;
/** Small pieces, so that a copy takes several steps. */
const PIECE_BYTES = 2_048;

export interface ApiClient {
  readonly name: string;
  readonly db: Db;
  readonly core: ClientCore;
}

export function tokenOf(user: string): string {
  return `the-simulated-token-of-${user}`;
}

/** A simulated cluster for programs that use the promise-based API. Its clocks agree, so that expiry times are exact. */
export class ApiCluster {
  readonly sim: SimCluster;
  readonly programs: Programs;

  constructor(
    seed: number,
    shards: number,
    groups = 2,
    options: Pick<ClusterOptions, 'verifiesCache' | 'layout'> = {},
  ) {
    const clocks = { clockDrift: false, wallSpreadMs: 0 };
    const shape = { stores: STORES, groups, shards, tuning: {}, pieceBytes: PIECE_BYTES };
    this.sim = new SimCluster(seed, { ...shape, ...clocks, ...options });
    this.programs = new Programs(this.sim.world.time, () => 'its clients', asFailure);
  }

  get config(): ClusterConfig {
    return must(this.sim.newestConfig(), 'the cluster was bootstrapped');
  }

  get nowMs(): number {
    return this.sim.world.time.monoMs();
  }

  /** The state machines of the data groups' leaders, by group name. */
  leaders(): [name: string, machine: DataGroup][] {
    return this.sim.stores
      .flatMap(({ node }) => [...(node?.host.replicas() ?? [])])
      .flatMap(({ name, machine, isServing }) =>
        isServing && machine instanceof DataGroup ? [[name, machine]] : [],
      );
  }

  random(name: string): Prng {
    return this.sim.world.random.fork(`progress ${name}`);
  }

  /** Starts a client process, which presents the user's token if there is one. */
  client(name: string, user?: string): ApiClient {
    if (user !== undefined) {
      const id = createHash('sha256').update(tokenOf(user)).digest('hex');
      this.sim.world.hub.credentials.set(name, { kind: 'token', id, isTrusted: false });
    }
    const gate = new WakingGate(() => this.programs.wake());
    const { core } = this.sim.addClient(name, CLIENT_TIMEOUT_MS, { gate });
    return { name, core, db: new Db(core) };
  }

  sleep(ms: number): Promise<void> {
    return this.programs.sleep(ms);
  }

  tell(words: string): void {
    this.sim.world.events.tell(words);
  }

  /** Ends the run at the deadline unless the work has ended by then. */
  async within<T>(limitMs: number, what: () => string, work: () => Promise<T>): Promise<T> {
    const { time } = this.sim.world;
    const timer = time.set(limitMs, () => {
      throw new CheckFailure('progress', `${what()} has not ended within ${limitMs} ms, without any fault`);
    });
    try {
      return await work();
    } finally {
      time.clear(timer);
    }
  }
}

export function pick<T>(random: Prng, values: readonly T[]): T {
  return must(values[random.below(values.length)], 'a value to choose');
}
