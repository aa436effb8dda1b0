import type { StoreId } from '@flotilla/base';
import { allReplicas, type ClusterConfig, type GroupRecord } from '@flotilla/wire';
import { extensibleMessage, struct, u53, type ValueOf } from '@flotilla/wire/layout';
import type { Survey } from '../admin/survey.ts';
import type { FeatureContext } from './context.ts';
import { type DataReplica, isDataReplica } from './data-replicas.ts';
import { PeriodicTask } from './periodic-task.ts';

const MEASURE_MS = 1_000;
const SURVEY_MS = 10_000;
/** Intents and waiters come and go, so they cause a survey only when they change by this much. */
const LOCK_STEP_BYTES = 1_048_576;

/** The memory for what every replica of a group must hold. */
const sharesReport = extensibleMessage(struct({ feeds: u53, intents: u53, waiters: u53 }));
type Shares = ValueOf<typeof sharesReport>;

/**
 * Divides the memory for replicated state. Each store divides its shares equally among its groups, and a group has the
 * smallest part that any of its replicas offers. Apply cannot refuse for lack of memory, so the leader enforces these parts.
 */
export class GroupShares {
  readonly #context: FeatureContext;
  readonly #logTime: () => number;
  readonly #own: Shares;
  readonly #survey: Survey<Shares>;
  readonly #measureTask: PeriodicTask;
  readonly #surveyTask: PeriodicTask;
  /** The last report of each store, which still applies while that store is down. */
  readonly #reported = new Map<StoreId, Shares>();
  /** By group ID, for one config. */
  #divided: { readonly config: ClusterConfig; readonly byGroup: Map<number, Shares> } | undefined;
  #surveyed = '';
  /** Of all local replicas, at the last measurement. */
  #usedBytes = 0;

  constructor(context: FeatureContext, logTime: () => number) {
    const { feeds, intents, waiters } = context.memory.shares;
    context.memory.count(() => this.#usedBytes);
    this.#context = context;
    this.#logTime = logTime;
    this.#own = { feeds, intents, waiters };
    this.#survey = context.surveys.define('memoryShares', sharesReport, () => this.#own);
    this.#measureTask = new PeriodicTask(context.now, MEASURE_MS);
    this.#surveyTask = new PeriodicTask(context.now, SURVEY_MS);
  }

  of({ group }: DataReplica): Shares {
    const config = this.#context.config();
    if (this.#divided?.config !== config) this.#divided = { config, byGroup: this.#divide(config) };
    return this.#divided.byGroup.get(group.gid) ?? this.#own;
  }

  /** A store may return with another size. */
  peerUp(): void {
    this.#surveyed = '';
  }

  tick(): void {
    if (!this.#measureTask.takeIfDue()) return;
    const { host, config, memory } = this.#context;
    const replicas = [...host.replicas()].filter(isDataReplica);
    let [feedBytes, lockBytes] = [0, 0];
    for (const { machine } of replicas) {
      machine.limitSessionCache(memory.shares.sessions / replicas.length);
      feedBytes += machine.polls.feedBytes;
      lockBytes += machine.transactionMemory(this.#logTime()) + machine.locks.memoryBytes;
    }
    this.#usedBytes = feedBytes + lockBytes;
    const lockSteps = Math.floor(lockBytes / LOCK_STEP_BYTES);
    if (feedBytes + lockSteps > 0) this.#ask(`${config().number} ${feedBytes} ${lockSteps}`);
  }

  /** Asks the stores of the local groups for their shares, if the use or the config has changed. Followers ask too, because they may come to lead. */
  #ask(state: string): void {
    if (state === this.#surveyed) return;
    const { config, storeId } = this.#context;
    this.#surveyTask.runIfDue((done) => {
      this.#surveyed = state;
      const groups = config().groups.map(storesOf);
      const stores = new Set(groups.filter((each) => each.includes(storeId)).flat());
      const take = (reports: ReadonlyMap<StoreId, Shares>): void => {
        for (const [id, shares] of reports) this.#reported.set(id, shares);
        this.#divided = undefined;
        done();
      };
      this.#survey({}, take, [...stores]);
    });
  }

  /** A store that has never reported counts as having as much memory as this one. */
  #divide({ groups }: ClusterConfig): Map<number, Shares> {
    const replicas = Map.groupBy(groups.flatMap(storesOf), (id) => id);
    const partAt = (id: StoreId, name: keyof Shares): number =>
      (this.#reported.get(id) ?? this.#own)[name] / (replicas.get(id)?.length ?? 1);
    const sharesOf = (group: GroupRecord): Shares => {
      const least = (name: keyof Shares): number =>
        Math.min(...storesOf(group).map((id) => partAt(id, name)));
      return { feeds: least('feeds'), intents: least('intents'), waiters: least('waiters') };
    };
    return new Map(groups.map((group) => [group.gid, sharesOf(group)]));
  }
}

function storesOf(group: GroupRecord): StoreId[] {
  return allReplicas(group).map(({ storeId }) => storeId);
}
