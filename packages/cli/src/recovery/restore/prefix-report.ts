import { binaryText, formatCount, formatDuration, must, plural } from '@flotilla/base';
import { queuePrefixOf } from '@flotilla/client/internal/queue-keys';
import type { Output } from '../../framework/output.ts';
import { jsonField, printable } from '../../framework/text/bytes.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import type { KeyOutcome, ReconcileOptions } from './reconcile.ts';

/** The keys of each action that a plan lists as text. */
const PLANNED_KEYS_SHOWN = 10;

const actions: Partial<Record<KeyOutcome, string>> = {
  created: 'create',
  overwritten: 'overwrite',
  deleted: 'delete',
};

type Mode = Pick<ReconcileOptions, 'plan' | 'overwrite' | 'deleteExtra'> & { readonly hex: boolean };

/** Counts and prints what the restore of a prefix does. */
export class PrefixReport {
  readonly counts: Record<KeyOutcome, number> = {
    created: 0,
    overwritten: 0,
    deleted: 0,
    existing: 0,
    unchanged: 0,
    extra: 0,
    expired: 0,
    locks: 0,
    queueRecords: 0,
    conflicts: 0,
  };
  readonly #output: Output;
  readonly #mode: Mode;
  readonly #total: number;
  readonly #progress: LoggedProgress;
  /** By the binary text of their prefixes. */
  readonly #skippedQueues = new Set<string>();
  #keys = 0;

  /** `total` is the number of records from the backup. */
  constructor(output: Output, mode: Mode, total: number) {
    this.#output = output;
    this.#mode = mode;
    this.#total = total;
    this.#progress = new LoggedProgress(output, mode.plan ? 'comparing' : 'restoring');
  }

  add(outcome: KeyOutcome, key: Uint8Array): Promise<void> | undefined {
    const { counts } = this;
    const output = this.#output;
    const { plan, hex } = this.#mode;
    const count = ++counts[outcome];
    const done = ++this.#keys - counts.deleted - counts.extra;
    this.#progress.update(Math.min(done, this.#total), this.#total, this.#keys);
    if (outcome === 'conflicts') {
      return output.json
        ? output.value({ event: 'conflict', ...jsonField('key', key, hex) })
        : output.line(`conflict: ${printable(key, hex)}`);
    }
    if (outcome === 'locks' || outcome === 'expired')
      return this.#skipped(outcome === 'locks' ? 'lock' : outcome, key);
    if (outcome === 'queueRecords') {
      const queue = must(queuePrefixOf(key), 'the queue of a record');
      if (this.#skippedQueues.has(binaryText(queue))) return undefined;
      this.#skippedQueues.add(binaryText(queue));
      return this.#skipped('queue', queue);
    }
    const action = plan ? actions[outcome] : undefined;
    if (action === undefined) return undefined;
    if (output.json) return output.value({ event: 'planned', action, ...jsonField('key', key, hex) });
    return count > PLANNED_KEYS_SHOWN ? undefined : output.line(`would ${action} ${printable(key, hex)}`);
  }

  /** Names a queue that is restored. */
  addQueue(queue: Uint8Array): Promise<void> {
    const output = this.#output;
    const { plan, hex } = this.#mode;
    if (output.json) return output.value({ event: 'queue', ...jsonField('key', queue, hex) });
    return output.line(
      `${plan ? 'would restore' : 'restoring'} queue ${printable(queue, hex)}: jobs that were completed since the backup run again`,
    );
  }

  #skipped(reason: 'lock' | 'expired' | 'queue', key: Uint8Array): Promise<void> {
    const output = this.#output;
    const { hex } = this.#mode;
    this.#progress.clear();
    output.note(
      output.json
        ? JSON.stringify({ event: 'skipped', reason, ...jsonField('key', key, hex) })
        : `skipped ${reason === 'expired' ? 'expired record' : reason}: ${printable(key, hex)}`,
    );
    return output.notesFlushed();
  }

  async finish(id: string, complete: boolean, elapsedMs: number): Promise<void> {
    const { counts } = this;
    const output = this.#output;
    const { plan, overwrite, deleteExtra } = this.#mode;
    this.#progress.clear();
    if (output.json)
      return output.value({
        event: 'restored-prefix',
        id,
        plan,
        complete,
        ...counts,
        skippedQueues: this.#skippedQueues.size,
        seconds: elapsedMs / 1000,
      });
    const { created, overwritten, deleted, existing, unchanged, extra, expired, locks, queueRecords } =
      counts;
    if (plan && Math.max(created, overwritten, deleted) > PLANNED_KEYS_SHOWN)
      await output.line('further keys are not shown: --json lists all');
    const changes = [
      `${plan ? 'would create' : 'created'} ${plural(created, 'key')}`,
      (overwrite || overwritten > 0) && `${plan ? 'overwrite' : 'overwrote'} ${formatCount(overwritten)}`,
      deleteExtra && `${plan ? 'delete' : 'deleted'} ${formatCount(deleted)}`,
    ];
    const parts = [
      changes.filter(Boolean).join(', ') + (plan ? '' : ` in ${formatDuration(elapsedMs)}`),
      unchanged > 0 && `${formatCount(unchanged)} unchanged`,
      existing > 0 && `kept ${plural(existing, 'existing key')}`,
      extra > 0 && `kept ${plural(extra, 'key')} that the backup lacks`,
      expired > 0 && `skipped ${plural(expired, 'expired record')}`,
      locks > 0 && `skipped ${plural(locks, 'lock')}`,
      queueRecords > 0 &&
        `skipped ${plural(this.#skippedQueues.size, 'queue')} with ${plural(queueRecords, 'key')}`,
    ];
    await output.line(`backup ${id}: ${parts.filter(Boolean).join('; ')}`);
    if (queueRecords === 0) return;
    await output.flush();
    output.note(
      'note: queues are skipped, because jobs that were completed since the backup would run again. To restore one, give its prefix as --prefix. To restore all, add --queues. Both exclude --skip-queues',
    );
  }
}
