import type { Message } from '@flotilla/base';
import { RaftStateError } from '@flotilla/raft';
import type { HostOptions } from '../host-ports.ts';
import type { TurnScheduler } from '../loop/scheduler.ts';
import { isReplicaFault } from './faults.ts';
import type { Replica } from './replica.ts';

interface Dependencies {
  readonly scheduler: TurnScheduler;
  readonly isReplicaFault: HostOptions['isReplicaFault'];
  readonly onFault: (replica: Replica, cause: Error) => void;
}

/** Runs work on a replica so that a fault in its data stops that replica and no other. */
export class ReplicaRunner {
  readonly #deps: Dependencies;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Catches replica faults. Any other error is a bug and propagates. */
  guard(replica: Replica, work: () => void): void {
    try {
      work();
    } catch (cause) {
      if (!isReplicaFault(cause, this.#deps.isReplicaFault)) throw cause;
      this.#deps.onFault(replica, cause as Error);
    }
  }

  /** Wakes the replica, runs work on its Raft core, and schedules a turn to process the result. */
  act(replica: Replica, work: () => void): void {
    if (replica.broken !== undefined) return;
    replica.quiet.end();
    this.guard(replica, work);
    this.#deps.scheduler.schedule(replica);
  }

  /** Steps a message into the Raft core without waking a quiesced replica. */
  step(replica: Replica, message: Message): void {
    this.guard(replica, () => {
      if (replica.raft.step(message) !== 'inconsistent') return;
      const { kind, from, term } = message;
      throw new RaftStateError(
        `a message of kind ${kind} from replica ${from} in term ${term} contradicts the local durable state`,
        { kind, from, term },
      );
    });
    this.#deps.scheduler.schedule(replica);
  }
}
