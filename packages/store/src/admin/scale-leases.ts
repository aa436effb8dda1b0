import type { Replica } from '@flotilla/host';
import { type AdminResults, limits } from '@flotilla/wire';
import type { FeatureContext } from '../node/context.ts';
import { success } from './replies.ts';
import type { AdminCall } from './router.ts';

interface Lease {
  /** Undefined while a run may hold the lease of a former leader. */
  readonly holder: { readonly run: string; readonly author: string } | undefined;
  readonly untilMs: number;
}

const FREE: Lease = { holder: undefined, untilMs: Number.NEGATIVE_INFINITY };

/**
 * Lets one run of `scale` take steps at a time (docs/internals/placement.md). The lease is in the memory of the controller's leader. A new
 * leader therefore only renews leases until one of its predecessor would have expired.
 */
export class ScaleLeases {
  readonly #context: FeatureContext;
  /** The last term in which this store has led the controller. */
  #term = 0;
  #lease = FREE;

  constructor(context: FeatureContext) {
    this.#context = context;
    context.admin.serveAtLeader(
      'scaleLease',
      () => 0,
      (call, replica) => {
        this.#observeTerm(replica);
        call.reply(success(this.#decide(call)));
      },
    );
  }

  tick(): void {
    const replica = this.#context.host.replica(0);
    if (replica?.isLeader === true) this.#observeTerm(replica);
  }

  #observeTerm({ raft }: Replica): void {
    if (raft.term === this.#term) return;
    this.#term = raft.term;
    const { config, now } = this.#context;
    // A new cluster has no data to move, and need not wait.
    this.#lease =
      config().groups.length === 0 ? FREE : { holder: undefined, untilMs: now() + limits.scaleLeaseMs };
  }

  #decide({ params: { run, action }, author }: AdminCall<'scaleLease'>): AdminResults['scaleLease'] {
    const nowMs = this.#context.now();
    const { holder, untilMs } = this.#lease;
    const isOwn = holder === undefined ? action === 'renew' : holder.run === run;
    if (!isOwn && nowMs < untilMs) return { isHeld: false, holder: holder?.author };
    const isHeld = action !== 'release';
    this.#lease = isHeld ? { holder: { run, author }, untilMs: nowMs + limits.scaleLeaseMs } : FREE;
    return { isHeld, holder: undefined };
  }
}
