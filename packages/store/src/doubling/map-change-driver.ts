import { mergeEntry } from '@flotilla/kv/internal/merge';
import { supports } from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import type { StoreContext } from '../node/context.ts';
import { isLedGroup } from '../node/data-replicas.ts';

const REPEAT_MS = 500;

/** Applies an open merge in the groups that this store leads, and reports it. Any new leader repeats both steps. */
export class MergeDriver {
  readonly #context: StoreContext;
  /** The groups whose last attempt is in flight or recent. */
  readonly #busy = new Set<number>();

  constructor(context: StoreContext) {
    this.#context = context;
  }

  tick(): void {
    const { host, config, command, timers } = this.#context;
    const merge = config().extensions?.merge;
    if (merge === undefined) return;
    const { id, pending } = merge;
    for (const gid of pending) {
      const replica = host.replica(gid);
      if (this.#busy.has(gid) || !isLedGroup(replica) || !supports(replica.machine.format, 'resync'))
        continue;
      this.#busy.add(gid);
      const release = (): void => void timers.set(REPEAT_MS, () => this.#busy.delete(gid));
      propose(this.#context, replica, mergeEntry(merge), ({ kind }) => {
        if (kind === 'applied' && [...replica.machine.shards()].every(({ fence }) => fence >= id))
          command({ kind: 'groupMerged', id, gid }, release);
        else release();
      });
    }
  }
}
