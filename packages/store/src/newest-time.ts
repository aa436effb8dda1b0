import type { Host } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';

/** A group may apply an entry and quiesce between two looks, so one look in so many asks all. */
const LOOKS_PER_ROUND = 20;

/** The newest log time of the groups of a store. To ask a thousand quiesced ones at each tick took a third of its work. */
export class NewestTime {
  #looks = 0;
  #newest = 0;

  of(host: Pick<Host, 'replicas' | 'awakeReplicas'>): number {
    const isRound = this.#looks++ % LOOKS_PER_ROUND === 0;
    if (isRound) this.#newest = 0;
    for (const { machine } of isRound ? host.replicas() : host.awakeReplicas()) {
      if (machine instanceof DataGroup) this.#newest = Math.max(this.#newest, machine.newestTime);
    }
    return this.#newest;
  }
}
