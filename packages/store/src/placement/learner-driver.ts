import type { Replica, ReplicaWatch } from '@flotilla/host';
import type { ClusterConfig, GroupRecord } from '@flotilla/wire';
import type { StoreContext } from '../node/context.ts';
import { nextLearnerChange } from './learner-step.ts';

/** Adds and removes the read replicas of the groups that this store leads. */
export class LearnerDriver {
  readonly #context: StoreContext;
  readonly #watch: ReplicaWatch;
  #config: ClusterConfig | undefined;
  #records: ReadonlyMap<number, GroupRecord> = new Map();

  constructor(context: StoreContext) {
    this.#context = context;
    this.#watch = context.host.watch();
  }

  /** Reconciles the read replicas with the config. Only a new config can concern a quiesced group. */
  tick(): void {
    const config = this.#context.config();
    const isNew = config !== this.#config;
    if (isNew) this.#records = new Map(config.groups.map((record) => [record.gid, record]));
    this.#config = config;
    for (const replica of isNew ? this.#context.host.replicas() : this.#watch()) {
      if (replica.isServing) this.#advance(replica, config.number);
    }
  }

  #advance(replica: Replica, configNumber: number): void {
    const record = this.#records.get(replica.group.gid);
    if (record?.incarnation !== replica.group.incarnation) return;
    const change = nextLearnerChange(record, configNumber, replica.membership.state);
    if (change === undefined) return;
    const { pendingConfIndex, transferee } = replica.raft.status();
    if (pendingConfIndex > replica.applied.index || transferee !== 0) return;
    const what = change.changes.map(({ kind, id }) => `${kind} ${id}`).join();
    this.#context.log.log('info', 'learners-change', { group: replica.name, what });
    this.#context.host.changeMembers(replica, change);
  }
}
