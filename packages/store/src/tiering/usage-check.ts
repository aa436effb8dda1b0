import { formatRoundedDuration, resultOf, resultsOf, type Start, type Task } from '@flotilla/base';
import { advanceSweep, beginSweep, followSplits } from '@flotilla/kv';
import { type AdminFailure, type AdminReply, type ClusterConfig, watchPolicyOf } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { Relay } from '../admin/relay.ts';
import { failure, success } from '../admin/replies.ts';
import type { TierContext } from './context.ts';
import type { GroupService } from './group-service.ts';
import { type FenceRequest, readUsageReply } from './messages.ts';
import { runTierTask, sleep, TaskFailure, type TaskResult } from './task.ts';

/** How long one request waits for a search. */
const WAIT_MS = 3_000;
const POLL_MS = 50;

export interface UsageCheckOptions {
  readonly relay: Relay;
  readonly groups: GroupService;
  /** The number of the oldest config whose rules this store may still act on, also after a restart. */
  readonly oldestConfig: () => number;
}

interface Search {
  readonly config: number;
  shardsDone: number;
  /** The value describes a reference. */
  result?: TaskResult<string | undefined>;
}

/** Proves that nothing refers to the destination. The proof holds as long as its config, which must have no rule that offloads. */
export class UsageCheck {
  readonly #context: TierContext;
  readonly #options: UsageCheckOptions;
  #search: Search | undefined;

  constructor(context: TierContext, options: UsageCheckOptions) {
    this.#context = context;
    this.#options = options;
  }

  /**
   * Returns why the destination cannot be changed, if there is a reason. A long search continues between the retries
   * of the request.
   */
  *problemOf(config: ClusterConfig): Task<AdminFailure | undefined> {
    const search = this.#search?.config === config.number ? this.#search : this.#start(config);
    for (let waitedMs = 0; search.result === undefined; waitedMs += POLL_MS) {
      if (waitedMs >= WAIT_MS)
        throw new TaskFailure(
          `${search.shardsDone} of ${config.shards.length} shards have been searched for cold values: try again`,
        );
      yield* sleep(this.#context, POLL_MS);
    }
    const { result } = search;
    if (result.ok && result.value === undefined) return undefined;
    if (this.#search === search) this.#search = undefined;
    const what = 'the destination cannot be changed yet';
    if (!result.ok) throw new TaskFailure(`${what}: ${result.problem}`);
    return failure('destination-in-use', `${what}: ${result.value}`);
  }

  /** This store's part of the check. */
  fence({ config }: FenceRequest): AdminReply {
    return this.#options.oldestConfig() >= config
      ? success({})
      : failure('unavailable', `store ${this.#context.storeId} may still be offloading values`, 'backoff');
  }

  #start(config: ClusterConfig): Search {
    const search: Search = { config: config.number, shardsDone: 0 };
    const ended = (result: TaskResult<string | undefined>): void => {
      search.result = result;
    };
    this.#search = search;
    runTierTask(this.#context, this.#findReference(config, search), ended, () => this.#search === search);
    return search;
  }

  *#fenceAll({ number, stores }: ClusterConfig): Task {
    const request: FenceRequest = { step: 'fence', config: number };
    const askOf =
      ({ storeId }: { readonly storeId: string }): Start<AdminReply> =>
      (done) => {
        if (storeId === this.#context.storeId) done(this.fence(request));
        else this.#options.relay.toStore(storeId, { internal: 'tier', ...request }, 0, done);
      };
    for (const reply of yield* resultsOf(stores.map(askOf)))
      if (!reply.ok) throw new TaskFailure(reply.message);
  }

  *#findReference(config: ClusterConfig, search: Search): Task<string | undefined> {
    if (config.groups.length === 0) return undefined;
    yield* this.#fenceAll(config);
    for (let sweep = beginSweep(0, config.shards.length); sweep.shard < sweep.shardCount;) {
      const { shard, cursor } = sweep;
      const gid = config.shards[shard]?.owner ?? 0;
      if (gid === 0) throw new TaskFailure(`no group serves shard ${shard}`);
      const request = { step: 'usage', gid, shard, cursor, config: config.number } as const;
      const slice = yield* resultOf(this.#options.groups.call(request, readUsageReply));
      if (!slice.ok) throw new TaskFailure(slice.problem);
      if (slice.value.records > 0) return `shard ${shard} has cold values; run flotilla tier recall ''`;
      if (slice.value.events > 0) {
        const retention = formatRoundedDuration(watchPolicyOf(config).retentionMs);
        return `watch events of shard ${shard} have cold previous values; try again when they have expired, after ${retention}`;
      }
      const next = advanceSweep(followSplits(sweep, shardMapOf(config)), slice.value);
      // The client retries, because the config will soon show the split. A doubling takes longer.
      if (next === 'restart' && config.extensions?.doubling === undefined)
        throw new TaskFailure(`shard ${shard} has just split`);
      if (typeof next === 'string')
        return `shard ${shard} is being moved, split or backed up; try again afterwards`;
      sweep = next;
      search.shardsDone = sweep.shard;
    }
    return undefined;
  }
}
