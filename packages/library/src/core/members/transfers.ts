import { utf8Encode } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import type { Call } from '../calls.ts';
import { isVoter, type NodeContext } from '../context.ts';
import { RaftError } from '../errors.ts';
import { LibraryFrame } from '../formats.ts';
import type { Reads } from '../reads.ts';

/** Asks the leader to hand over, until the target leads. Calls take turns. */
export class Transfers {
  readonly #context: NodeContext;
  readonly #reads: Reads;
  #waiting: { readonly id: string; readonly call: Call }[] = [];

  constructor(context: NodeContext, reads: Reads) {
    this.#context = context;
    this.#reads = reads;
  }

  submit(id: string, call: Call): void {
    // The read brings the members up to date.
    const settle = (): void => {
      if (this.#isVoter(id)) this.#waiting.push({ id, call });
      else
        call.reject(new RaftError('FLOTILLA_MEMBERSHIP', `node ${id} is not a voter: status() lists them`));
    };
    this.#reads.submit(() => {}, call, settle);
  }

  tick(): void {
    this.#waiting = this.#waiting.filter(({ call }) => !call.isDone);
    const [first] = this.#waiting;
    const leader = this.#context.replica()?.leaderStore();
    if (first === undefined || leader === undefined) return;
    first.call.outcome = 'unknown';
    if (leader === first.id) first.call.resolve();
    else if (leader === this.#context.id) this.start(first.id);
    else
      this.#context.ports.links.send(
        leader,
        Lane.consensus,
        LibraryFrame.transfer,
        utf8Encode(first.id),
        'normal',
      );
  }

  /** Starts a transfer if this node leads and the target has caught up. */
  start(id: string): void {
    const replica = this.#context.replica();
    if (replica?.isLeader === true) this.#context.host.placement.transferTo(replica, id);
  }

  #isVoter(id: string): boolean {
    const replica = this.#context.replica();
    return replica !== undefined && isVoter(replica, replica.membership.raftIdOn(id) ?? 0);
  }
}
