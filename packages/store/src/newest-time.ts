import type { Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';

/** A group may apply an entry and quiesce between two looks, so one look in so many asks all. */
const LOOKS_PER_ROUND = 20;

/** The newest log time of the groups of a store. To ask a thousand quiesced ones at each tick took a third of its work. */
export class NewestTime {
  #looks = 0;
  #newest = 0;

  of(replicas: Iterable<Pick<Replica, 'machine' | 'quiet'>>): number {
    const isRound = this.#looks++ % LOOKS_PER_ROUND === 0;
    if (isRound) this.#newest = 0;
    for (const { machine, quiet } of replicas) {
      if (quiet.isQuiesced && !isRound) continue;
      if (machine instanceof DataGroup) this.#newest = Math.max(this.#newest, machine.newestTime);
    }
    return this.#newest;
  }
}
