import { type Command, Flag, Status } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import type { ClientFailure } from '../failure.ts';
import { Bulk } from './bulk.ts';
import { unexpectedStatus } from './get-many.ts';
import { WriteOperation } from './operation.ts';

/** An unconditional write. A `ttl` of 0 means none. */
export type BulkWrite = Pick<Command, 'op' | 'key' | 'value' | 'ttl'>;

class Item extends WriteOperation {
  readonly #owner: WriteMany;
  constructor(owner: WriteMany) {
    super();
    this.#owner = owner;
  }
  override waitsForTransfers(): boolean {
    return this.#owner.waitsForTransfers;
  }
  settled(): void {
    this.#owner.itemSettled(this);
  }
}

/** Writes distinct keys in no particular order. A failure does not undo the writes that succeeded. */
export class WriteMany extends Bulk<Item> {
  /** Confirmed writes that changed a record. */
  changed = 0;
  readonly #writes: readonly BulkWrite[];
  readonly #done: (all: WriteMany) => void;
  #hasUnknownOutcome = false;

  constructor(
    core: ClientCore,
    writes: readonly BulkWrite[],
    timeoutMs: number | undefined,
    done: (all: WriteMany) => void,
  ) {
    super(core, writes.length, timeoutMs ?? core.settings.timeoutMs);
    this.waitsForTransfers = timeoutMs === undefined;
    this.#writes = writes;
    this.#done = done;
  }

  protected create(index: number): Item {
    const { op, key, value, ttl } = this.#writes[index] as BulkWrite;
    const item = new Item(this);
    item.op = op;
    item.key = key;
    item.value = value;
    item.ttl = ttl;
    item.flags = ttl === 0 ? 0 : Flag.ttl;
    return item;
  }

  protected take({ result, failure }: Item): ClientFailure | undefined {
    if (failure?.outcome === 'unknown') this.#hasUnknownOutcome = true;
    if (result === undefined) return undefined;
    if (result.status !== Status.ok) return unexpectedStatus('write', result.status);
    if (result.version > 0) this.changed++;
    return undefined;
  }

  protected finished(): void {
    const { failure, changed } = this;
    if (failure !== undefined && (changed > 0 || this.#hasUnknownOutcome)) {
      this.failure = {
        ...failure,
        message: `${failure.message} (at least ${changed} of the ${this.#writes.length} keys were changed)`,
        outcome: 'unknown',
        details: { ...failure.details, changed },
      };
    }
    this.#done(this);
  }
}
