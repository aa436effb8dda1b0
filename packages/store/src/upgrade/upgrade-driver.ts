import type { Replica, ReplicaWatch } from '@flotilla/host';
import { upgradeEntry } from '@flotilla/kv';
import { type ClusterConfig, clusterFormat, type StatusProblem } from '@flotilla/wire';
import { type ProposalContext, propose } from '../calls/propose.ts';
import { type DataReplica, isLedAtAnyFormat } from '../node/data-replicas.ts';
import type { StoreFormat } from './store-format.ts';

export interface UpgradeDriverOptions extends ProposalContext {
  readonly format: StoreFormat;
  readonly config: () => ClusterConfig;
}

/**
 * Brings this store, and the groups that it leads, to the cluster format. It acts only on the config and the applied
 * state, so any new leader continues the work, and new groups need no separate path.
 */
export class UpgradeDriver {
  readonly #options: UpgradeDriverOptions;
  readonly #watch: ReplicaWatch;
  readonly #proposing = new WeakSet<Replica>();
  /** The format that all replicas were checked against; 0 to check them again. */
  #checkedFormat = 0;

  constructor(options: UpgradeDriverOptions) {
    this.#options = options;
    this.#watch = options.host.watch();
  }

  tick(): void {
    const format = clusterFormat(this.#options.config());
    this.#options.format.raise(format);
    // The watch skips quiesced groups, and a new config does not wake them.
    const replicas = format === this.#checkedFormat ? this.#watch() : this.#options.host.replicas();
    this.#checkedFormat = format;
    for (const replica of replicas) if (isLedAtAnyFormat(replica)) this.#upgrade(replica, format);
  }

  /** The controller's leader reminds the operator once every store supports a newer format. */
  conditions(): readonly StatusProblem[] {
    const { host, format, config } = this.#options;
    const { number, stores } = config();
    const current = clusterFormat(config());
    if (number === 0 || current >= format.max || host.replica(0)?.isLeader !== true) return [];
    const upgradedPeers = stores.filter(({ storeId }) => (host.peer(storeId)?.formats[1] ?? 0) >= format.max);
    if (upgradedPeers.length < stores.length - 1) return [];
    return [
      {
        severity: 'advice',
        what: 'the upgrade is not finalized',
        evidence: `all stores support format ${format.max}, and the cluster uses format ${current}`,
        next: 'finalize it when you no longer need to roll back',
        command: 'flotilla upgrade finalize',
      },
    ];
  }

  #upgrade(replica: DataReplica, format: number): void {
    const { machine } = replica;
    if (machine.format >= format || this.#proposing.has(replica)) return;
    this.#proposing.add(replica);
    const settled = (): void => {
      this.#proposing.delete(replica);
      if (machine.format < format) this.#checkedFormat = 0;
    };
    // The entry does not advance log time, so it needs no stamp.
    propose(this.#options, replica, upgradeEntry(format), settled, { stamp: false });
  }
}
