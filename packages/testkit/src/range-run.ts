import { must, utf8Encode } from '@flotilla/base';
import type { AdminMethod, AdminParams, ClusterConfig } from '@flotilla/wire';
import { CheckFailure } from './checkers/failure.ts';
import { noSplits } from './checkers/moves/split-tally.ts';
import type { RangeShape } from './cluster-shape.ts';
import { BOOTSTRAP_TIMEOUT_MS, type SimCluster } from './sim-cluster.ts';
import { openMoves, SAME_POLICY } from './workload/admin-requests.ts';
import type { Decision } from './workload/operator.ts';
import { disturbSplit, Splitter } from './workload/splitter.ts';

/** `rebalance` moves key ranges only once their leaders have taken two samples of their load. */
export const MEASURE_MS = 11_000;

/** A split of a small shard takes only a few round trips. */
const DISTURBANCE_INTERVAL_MS = 4;
const CHAIN_CHANCE = 0.3;
/** The last splits of a chain are left for the time under load. */
const INITIAL_DEPTH = 13;

/** The parts of a run that only key ranges have. Create it before the stores start. */
export class RangeRun {
  readonly #cluster: SimCluster;
  readonly #shape: RangeShape;
  readonly #splitter: Splitter;

  /** The initial splits are near `keys`. Later ones are near any key that has been written. */
  constructor(cluster: SimCluster, shape: RangeShape, keys: readonly string[]) {
    this.#cluster = cluster;
    this.#shape = shape;
    this.#splitter = new Splitter(keys);
    cluster.world.moves.checkRouting();
    cluster.world.recordListeners.push(({ shard, key }) => {
      cluster.world.moves.extents.expectRecord(shard, utf8Encode(key));
      this.#splitter.written(key);
    });
  }

  get operators(): readonly (readonly [name: string, meanPauseMs: number, decide: Decision])[] {
    return [
      // A fault can keep an operator waiting for seconds.
      ...[1, 2, 3].map(
        (number) => [`splitter${number}`, this.#shape.pauseMs, this.#splitter.decide] as const,
      ),
      ['canceller', DISTURBANCE_INTERVAL_MS, disturbSplit],
    ];
  }

  /** Splits the empty cluster and distributes its shards, so that short runs have several too. */
  prepare(): void {
    const cluster = this.#cluster;
    const { world } = cluster;
    const client = cluster.addClient('ranges');
    const { core } = client;
    const random = world.random.fork('initial splits');
    const config = (): ClusterConfig => must(cluster.newestConfig(), 'the cluster was bootstrapped');
    const ask = <M extends AdminMethod>(method: M, params: Omit<AdminParams[M], 'requestId'>): void => {
      const problem = cluster.ask(client, method, params, BOOTSTRAP_TIMEOUT_MS);
      if (problem !== undefined) throw new CheckFailure('liveness', `${method} did not succeed: ${problem}`);
    };
    const split = (): void => {
      const request = this.#splitter.next(config(), random);
      if (request === undefined) return;
      let isAnswered = false;
      const params = { requestId: core.requestId(), ...request.params };
      core.admin(request.method, params, core.deadlineMs(core.settings.timeoutMs), () => {
        isAnswered = true;
      });
      this.#await(request.words, () => isAnswered && config().extensions?.split === undefined);
    };
    ask('policy', { ...SAME_POLICY, auto: false, splitBytes: this.#shape.splitBytes });
    for (let count = 0; count < this.#shape.initialSplits; count++) split();
    if (random.chance(CHAIN_CHANCE)) {
      const shard = this.#splitter.startChain(config(), random);
      for (let depth = world.moves.extents.depthOf(shard); depth < INITIAL_DEPTH; depth++) split();
    }
    world.waitFor(() => false, MEASURE_MS);
    ask('rebalance', { plan: false, byWeight: true });
    this.#await('first rebalance', () => openMoves(config()).length === 0);
    ask('policy', { ...SAME_POLICY, auto: random.chance(0.5) });
    Object.assign(world.splits, noSplits());
  }

  #await(what: string, hasEnded: () => boolean): void {
    if (!this.#cluster.world.waitFor(hasEnded, BOOTSTRAP_TIMEOUT_MS))
      throw new CheckFailure('liveness', `the ${what} did not end`, this.#cluster.describe());
  }
}
