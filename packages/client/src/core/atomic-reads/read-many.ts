import type { ClientCore } from '../client-core.ts';
import { Bulk } from '../operations/bulk.ts';
import { ReadOperation } from '../operations/operation.ts';

class Item extends ReadOperation {
  readonly #owner: ReadMany;
  constructor(owner: ReadMany) {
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

/** Sends any number of reads of any kind, each with the given fields. The caller judges their results. */
export class ReadMany extends Bulk<Item> {
  readonly reads: ReadOperation[] = [];
  readonly #fields: readonly Partial<ReadOperation>[];
  readonly #done: () => void;

  constructor(
    core: ClientCore,
    fields: readonly Partial<ReadOperation>[],
    deadlineMs: number,
    done: () => void,
  ) {
    super(core, fields.length, deadlineMs - core.ports.clock.monoMs());
    this.#fields = fields;
    this.#done = done;
  }

  protected create(index: number): Item {
    const item = Object.assign(new Item(this), this.#fields[index]);
    this.reads.push(item);
    return item;
  }

  protected take(): undefined {}

  protected finished(): void {
    this.#done();
  }
}
