import type { Replica } from '@flotilla/host';
import type { MemberChange } from '@flotilla/wire';
import { machineOf } from '../context.ts';
import type { DivergenceCheck } from '../divergence.ts';
import type { Reports } from './reports.ts';

/** Lets a new member vote only once it has computed the same state as the leader. */
export class Promotion {
  readonly #reports: Reports;
  readonly #divergence: DivergenceCheck;
  /** The leader's last command when the log of the new member first caught up. */
  #caughtUp = { changeId: 0, index: 0 };

  constructor(reports: Reports, divergence: DivergenceCheck) {
    this.#reports = reports;
    this.#divergence = divergence;
  }

  /**
   * Whether differing states prevent the promotion of the node. A copy agrees with its source, so it must not decide
   * between states that have no majority.
   */
  isBlocked(id: string): boolean {
    return this.#divergence.verdict !== undefined || this.#divergence.differs(id);
  }

  /** Called on the leader while the log of the new member keeps up. */
  isAllowed(leader: Replica, { id: changeId, add }: MemberChange): boolean {
    if (this.#caughtUp.changeId !== changeId)
      this.#caughtUp = { changeId, index: machineOf(leader).history.lastIndex };
    const reported = this.#reports.received.get(add.storeId)?.replica;
    // The ID of a change is the index of its entry.
    const hasState = reported?.raftId === add.raftId && reported.view.logIndex > changeId;
    return (
      hasState && !this.isBlocked(add.storeId) && this.#divergence.agrees(add.storeId, this.#caughtUp.index)
    );
  }
}
