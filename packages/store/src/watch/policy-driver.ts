import type { Replica, ReplicaWatch } from '@flotilla/host';
import { watchPolicyEntry } from '@flotilla/kv';
import { type WatchPolicy, watchPolicyOf } from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import type { StoreContext } from '../node/context.ts';
import { type DataReplica, isDataReplica, ledGroups } from '../node/data-replicas.ts';
import { diskShareOf } from '../node/disk-share.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { FeedBudget } from './feed-budget.ts';

const PERIOD_MS = 1_000;

/** Keeps the watch policy of each led group in line with the config, the disks and the memory. */
export class WatchPolicyDriver {
  readonly #context: StoreContext;
  readonly #budget: FeedBudget;
  readonly #watch: ReplicaWatch;
  readonly #task: PeriodicTask;
  readonly #inFlight = new WeakSet<Replica>();
  /** The term and the step of the feeds' memory with which each leader was last checked. */
  readonly #checked = new WeakMap<Replica, { readonly term: number; readonly step: number }>();
  #configNumber = 0;

  constructor(context: StoreContext, budget: FeedBudget) {
    this.#budget = budget;
    this.#context = context;
    this.#watch = context.host.watch();
    this.#task = new PeriodicTask(context.now, PERIOD_MS);
  }

  tick(): void {
    const { host, config } = this.#context;
    const isDue = this.#task.takeIfDue() || config().number !== this.#configNumber;
    this.#configNumber = config().number;
    if (this.#configNumber === 0) return;
    // Neither a config nor a shortage of space wakes a quiesced group. A new leader may be about to receive a shard.
    const replicas = [...ledGroups(isDue ? host.replicas() : this.#watch())].filter(
      (replica) => replica.machine.polls.policy !== undefined && (isDue || this.#hasChanged(replica)),
    );
    if (replicas.length === 0) return;
    const groups = [...host.replicas()].filter(isDataReplica).length;
    for (const replica of replicas) this.#update(replica, this.#policyFor(replica, groups));
  }

  #hasChanged(replica: DataReplica): boolean {
    const checked = this.#checked.get(replica);
    return checked?.term !== replica.raft.term || checked.step !== this.#budget.stepOf(replica);
  }

  #policyFor(replica: DataReplica, groups: number): WatchPolicy {
    const policy = watchPolicyOf(this.#context.config());
    const share = diskShareOf(this.#context, replica, groups);
    const { keyFeeds, prefixFeeds } = this.#budget.limitsOf(replica);
    return {
      retentionMs: policy.retentionMs,
      retentionBytes: Math.min(policy.retentionBytes, share),
      keyFeeds: Math.min(policy.keyFeeds, keyFeeds),
      prefixFeeds: Math.min(policy.prefixFeeds, prefixFeeds),
    };
  }

  #update(replica: DataReplica, wanted: WatchPolicy): void {
    const { policy, hasFeeds } = replica.machine.polls;
    if (policy === undefined || this.#inFlight.has(replica)) return;
    this.#checked.set(replica, { term: replica.raft.term, step: this.#budget.stepOf(replica) });
    if (hasFeeds ? isSame(policy, wanted) : keepsAsMuch(policy, wanted)) return;
    this.#inFlight.add(replica);
    propose(this.#context, replica, watchPolicyEntry(wanted), () => this.#inFlight.delete(replica), {
      stamp: false,
    });
  }
}

function isSame(policy: WatchPolicy, wanted: WatchPolicy): boolean {
  return Object.entries(wanted).every(([name, value]) => policy[name as keyof WatchPolicy] === value);
}

/**
 * Whether `policy` retains at least as much history as `wanted`. A group without feeds needs an entry only if it
 * would otherwise trim the history of a shard that moves in.
 */
function keepsAsMuch(policy: WatchPolicy, wanted: WatchPolicy): boolean {
  return policy.retentionMs >= wanted.retentionMs && policy.retentionBytes >= wanted.retentionBytes;
}
