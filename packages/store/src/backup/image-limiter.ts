import type { Replica, ReplicaWatch } from '@flotilla/host';
import { backupEntry, DataGroup } from '@flotilla/kv';
import { BackupStep, backupLimits } from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import type { StoreContext } from '../node/context.ts';

const PERIOD_MS = 1_000;

/** Drops the marks of a led group whose images take too much space. The backup then fails, and writes continue. */
export class ImageLimiter {
  readonly #context: StoreContext;
  readonly #watch: ReplicaWatch;
  readonly #inFlight = new Set<Replica>();
  #nextAtMs = 0;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#watch = context.host.watch();
  }

  tick(): void {
    const nowMs = this.#context.now();
    if (nowMs < this.#nextAtMs) return;
    this.#nextAtMs = nowMs + PERIOD_MS;
    for (const replica of this.#watch()) this.#check(replica);
  }

  #check(replica: Replica): void {
    const { host, log } = this.#context;
    const { isServing, broken, machine } = replica;
    if (!isServing || broken !== undefined || !(machine instanceof DataGroup)) return;
    const { attempt, imageBytes } = machine.backups.usage();
    if (imageBytes === 0 || this.#inFlight.has(replica)) return;
    const isDiskFull = host.hasFullDisk(replica);
    if (imageBytes <= (isDiskFull ? backupLimits.imageBytesOnFullDisk : backupLimits.imageBytes)) return;
    log.log('warn', 'backup-marks-dropped', { gid: replica.group.gid, imageBytes, isDiskFull });
    this.#inFlight.add(replica);
    const entry = backupEntry({ step: BackupStep.unmark, attempt, shard: undefined });
    propose(this.#context, replica, entry, () => this.#inFlight.delete(replica));
  }
}
