import { decodeCause } from '@flotilla/base';
import type { SimCluster } from '../sim-cluster.ts';
import { CheckFailure } from './failure.ts';

const SETTLE_MS = 15_000;

export interface EvidenceCheckerOptions {
  /** Self-repair is expected, and `RepairChecker` checks that its stores were down. */
  readonly hasSelfRepair: boolean;
  /** A fault may return a disk to an earlier time, at which it had no key. */
  readonly losesKeys: boolean;
}

/**
 * Checks that signed evidence accuses no store.
 *
 * All simulated stores are honest, so:
 *
 * - no store finds a proof, and the controller records none;
 * - no store is replaced, unless it is down;
 * - a store is suspected only of withholding statements, and only until the faults have ended.
 */
export class EvidenceChecker {
  readonly #cluster: SimCluster;
  readonly #losesKeys: boolean;

  constructor(cluster: SimCluster, { hasSelfRepair, losesKeys }: EvidenceCheckerOptions) {
    this.#cluster = cluster;
    this.#losesKeys = losesKeys;
    const { configs, logListeners } = cluster.world;
    logListeners.push((node, event, { action, result, details }) => {
      if (event !== 'audit' || action !== 'evidence') return;
      const { kind } = details as { readonly kind?: string };
      if (kind === 'withheld' || (kind === 'invalid' && losesKeys)) return;
      throw new CheckFailure(
        'evidence',
        `${node} has a ${result} against an honest store: ${JSON.stringify(details)}`,
      );
    });
    const { onConfig } = configs;
    configs.onConfig = (config, before) => {
      onConfig(config, before);
      const kind = decodeCause(config.cause)?.kind;
      if (
        config.extensions?.proofs !== undefined ||
        kind === 'proofRepair' ||
        (kind === 'selfRepair' && !hasSelfRepair)
      )
        throw new CheckFailure('evidence', `config ${config.number} blames an honest store: ${config.cause}`);
    };
  }

  /** Runs the final checks, once the cluster has converged. Returns the batches that the running stores have verified. */
  finish(): number {
    const { world, stores } = this.#cluster;
    const total = (name: 'suspicions' | 'verified'): number =>
      stores.reduce((sum, { node }) => sum + (node?.stats().evidence?.[name] ?? 0), 0);
    if (!this.#losesKeys && !world.waitFor(() => total('suspicions') === 0, SETTLE_MS, 250))
      throw new CheckFailure('evidence', 'a suspicion outlasts the faults', this.#cluster.describe());
    return total('verified');
  }
}
