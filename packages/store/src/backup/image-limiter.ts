import type { Replica, ReplicaWatch } from '@flotilla/host';
import { backupEntry } from '@flotilla/kv';
import { BackupStep, backupLimits } from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import type { StoreContext } from '../node/context.ts';
import { type DataReplica, ledGroups } from '../node/data-replicas.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

const PERIOD_MS = 1_000;

/** Drops the marks of a led group whose images take too much space. The backup then fails, and writes continue. */
export class ImageLimiter {
  readonly #context: StoreContext;
  readonly #watch: ReplicaWatch;
  readonly #inFlight = new Set<Replica>();
  readonly #task: PeriodicTask;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#watch = context.host.watch();
    this.#task = new PeriodicTask(context.now, PERIOD_MS);
  }

  tick(): void {
    if (!this.#task.takeIfDue()) return;
    for (const replica of ledGroups(this.#watch())) this.#check(replica);
  }

  #check(replica: DataReplica): void {
    const { host, log } = this.#context;
    const { attempt, imageBytes } = replica.machine.backups.usage();
    if (imageBytes === 0 || this.#inFlight.has(replica)) return;
    const isDiskFull = host.hasFullDisk(replica);
    if (imageBytes <= (isDiskFull ? backupLimits.imageBytesOnFullDisk : backupLimits.imageBytes)) return;
    log.log('warn', 'backup-marks-dropped', { gid: replica.group.gid, imageBytes, isDiskFull });
    this.#inFlight.add(replica);
    const entry = backupEntry({ step: BackupStep.unmark, attempt, shard: undefined });
    propose(this.#context, replica, entry, () => this.#inFlight.delete(replica));
  }
}
