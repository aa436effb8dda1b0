import type { StoreId } from '@flotilla/base';
import { feedMemory } from '@flotilla/kv';
import { allReplicas, type ClusterConfig, type GroupRecord, type WatchPolicy } from '@flotilla/wire';
import { extensibleMessage, struct, u53, type ValueOf } from '@flotilla/wire/layout';
import type { Survey } from '../admin/survey.ts';
import type { FeatureContext } from '../node/context.ts';
import { type DataReplica, isDataReplica } from '../node/data-replicas.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

const SURVEY_MS = 10_000;
/** The use of a share is rounded down to these steps, so that few log entries follow it. */
const STEPS = 32;
/** From this step on, the memory limits the feeds. */
const FIRST_STEP = 24;
/** How far replacements may grow the feeds of a group that has reached its share. */
const EXCESS = 1 / 8;

const feedReport = extensibleMessage(struct({ bytesMax: u53 }));
type FeedReport = ValueOf<typeof feedReport>;

type FeedLimits = Pick<WatchPolicy, 'keyFeeds' | 'prefixFeeds'>;

/**
 * Returns the feeds that a user may have in a shard, given the step of its group. They would take three times the memory that
 * remains. One user thus stops at three quarters of the share, and leaves room for others.
 */
function feedLimitsAt(step: number, shareBytes: number, shards: number): FeedLimits {
  const bytes =
    step < FIRST_STEP
      ? Number.POSITIVE_INFINITY
      : (3 * shareBytes * (1 - step / STEPS)) / Math.max(1, shards);
  const { feedBytes, filterBytes } = feedMemory;
  return {
    keyFeeds: Math.floor(bytes / (feedBytes + filterBytes)),
    prefixFeeds: Math.floor(bytes / feedBytes),
  };
}

/**
 * Keeps the feeds of a group within the memory of its smallest replica. Each store divides its memory for feeds equally among its
 * groups. The leader enforces the share through the watch policy, under which a new feed must replace an unused one.
 */
export class FeedBudget {
  readonly #context: FeatureContext;
  readonly #bytesMax: number;
  readonly #survey: Survey<FeedReport>;
  readonly #task: PeriodicTask;
  /** The last report of each store, which still applies while that store is down. */
  readonly #reported = new Map<StoreId, number>();
  /** By group ID, for one config. */
  #shares: { readonly config: ClusterConfig; readonly byGroup: Map<number, number> } | undefined;
  /** The lowest use of each group since it reached its share. */
  readonly #lowest = new WeakMap<DataReplica, number>();
  #surveyed = '';
  /** Of all local replicas, at the last refresh. */
  #usedBytes = 0;

  constructor(context: FeatureContext) {
    const bytesMax = context.memory.shares.feeds;
    context.memory.count(() => this.#usedBytes);
    this.#context = context;
    this.#bytesMax = bytesMax;
    this.#survey = context.surveys.define('feedMemory', feedReport, () => ({ bytesMax }));
    this.#task = new PeriodicTask(context.now, SURVEY_MS);
  }

  /** A store may return with another size. */
  peerUp(): void {
    this.#surveyed = '';
  }

  /** Asks the stores of the local groups for their memory, if the feeds or the config have changed. Followers ask too, because they may come to lead. */
  refresh(): void {
    const { host, config, storeId } = this.#context;
    let bytes = 0;
    for (const replica of host.replicas())
      if (isDataReplica(replica)) bytes += replica.machine.polls.feedBytes;
    this.#usedBytes = bytes;
    const state = `${config().number} ${bytes}`;
    if (bytes === 0 || state === this.#surveyed) return;
    this.#task.runIfDue((done) => {
      this.#surveyed = state;
      const groups = config().groups.map(storesOf);
      const stores = new Set(groups.filter((each) => each.includes(storeId)).flat());
      const take = (reports: ReadonlyMap<StoreId, FeedReport>): void => {
        for (const [id, { bytesMax }] of reports) this.#reported.set(id, bytesMax);
        this.#shares = undefined;
        done();
      };
      this.#survey({}, take, [...stores]);
    });
  }

  /** The part of its share that a group uses. The limits change only with it, with the share or with the shards. */
  stepOf(replica: DataReplica): number {
    const step = Math.floor((STEPS * replica.machine.polls.feedBytes) / this.#shareOf(replica));
    return step < FIRST_STEP ? 0 : Math.min(step, STEPS);
  }

  limitsOf(replica: DataReplica): FeedLimits {
    return feedLimitsAt(this.stepOf(replica), this.#shareOf(replica), replica.machine.polls.shardCount);
  }

  /**
   * Whether a new feed may replace an unused one. It can be larger, so replacements need a limit too. A group that has
   * inherited more than its share must still replace feeds, because they expire only after an hour or more.
   */
  mayReplace(replica: DataReplica): boolean {
    const bytes = replica.machine.polls.feedBytes;
    const shareBytes = this.#shareOf(replica);
    if (bytes < shareBytes) this.#lowest.delete(replica);
    else this.#lowest.set(replica, Math.min(bytes, this.#lowest.get(replica) ?? bytes));
    return bytes <= (this.#lowest.get(replica) ?? bytes) + EXCESS * shareBytes;
  }

  #shareOf({ group }: DataReplica): number {
    const config = this.#context.config();
    if (this.#shares?.config !== config) this.#shares = { config, byGroup: this.#sharesOf(config) };
    return this.#shares.byGroup.get(group.gid) ?? this.#bytesMax;
  }

  /** A store that has never reported counts as having as much memory as this one. */
  #sharesOf({ groups }: ClusterConfig): Map<number, number> {
    const replicas = Map.groupBy(groups.flatMap(storesOf), (id) => id);
    const shareAt = (id: StoreId): number =>
      (this.#reported.get(id) ?? this.#bytesMax) / (replicas.get(id)?.length ?? 1);
    return new Map(groups.map((group) => [group.gid, Math.min(...storesOf(group).map(shareAt))]));
  }
}

function storesOf(group: GroupRecord): StoreId[] {
  return allReplicas(group).map(({ storeId }) => storeId);
}
