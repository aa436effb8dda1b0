import type { Replica } from '@flotilla/host';
import { type ProposalContext, propose } from '../calls/propose.ts';
import { isLedGroup } from '../node/data-replicas.ts';
import { chainOf, lastEnded, startChainEntry } from './chains.ts';

/** Proposes the entry that starts an epoch's chain, in each led data group that has none. */
export class ChainStarter {
  readonly #context: ProposalContext;
  readonly #epoch: number;
  readonly #inFlight = new WeakSet<Replica>();

  constructor(context: ProposalContext, epoch: number) {
    this.#context = context;
    this.#epoch = epoch;
  }

  round(replica: Replica): void {
    if (!isLedGroup(replica)) return;
    const { annotation } = replica;
    const hasStarted = chainOf(annotation, this.#epoch) !== undefined || lastEnded(annotation) >= this.#epoch;
    if (hasStarted || this.#inFlight.has(replica)) return;
    this.#inFlight.add(replica);
    propose(this.#context, replica, startChainEntry(this.#epoch), () => this.#inFlight.delete(replica), {
      stamp: false,
    });
  }
}
