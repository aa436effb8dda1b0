import type { Replica } from '@flotilla/host';
import { journalEntry } from '@flotilla/kv';
import { JournalStep, journalLimits } from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import type { StoreContext } from '../node/context.ts';
import { isDataReplica, ledGroups } from '../node/data-replicas.ts';
import { diskShareOf } from '../node/disk-share.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

const PERIOD_MS = 1_000;

/** Drops the journals of a led group that take too much space. Writes continue, and the archiver needs a new backup. */
export class JournalLimiter {
  readonly #context: StoreContext;
  readonly #inFlight = new WeakSet<Replica>();
  readonly #task: PeriodicTask;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#task = new PeriodicTask(context.now, PERIOD_MS);
  }

  tick(): void {
    if (!this.#task.takeIfDue()) return;
    const { host, log } = this.#context;
    // A shortage of space does not wake a quiesced group.
    const replicas = [...host.replicas()].filter(isDataReplica);
    for (const replica of ledGroups(replicas)) {
      const { isOpen, neededBytes: bytes } = replica.machine.journals.usage();
      if (!isOpen || this.#inFlight.has(replica)) continue;
      const bytesMax = Math.min(
        journalLimits.groupBytes,
        diskShareOf(this.#context, replica, replicas.length),
      );
      if (bytes <= bytesMax) continue;
      log.log('warn', 'backup-journal-dropped', { gid: replica.group.gid, bytes, bytesMax });
      this.#inFlight.add(replica);
      propose(this.#context, replica, journalEntry({ step: JournalStep.drop }), () =>
        this.#inFlight.delete(replica),
      );
    }
  }
}
