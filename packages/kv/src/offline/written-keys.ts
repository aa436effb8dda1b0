import { Reader } from '@flotilla/base';
import {
  decodeTransactionCommand,
  EntryBody,
  emptyCommand,
  entryBodyOf,
  hasSession,
  Op,
  partsOf,
  readBatchHead,
  readCommand,
  readEntryHead,
} from '@flotilla/wire';
import { commandSpan } from '../transactions/admission.ts';
import type { Intent } from '../transactions/shard-transactions.ts';
import { keySpan, type Span, SpanSet, writeSpans } from '../transactions/spans.ts';
import { tryDecode } from '../try-decode.ts';

/** The keys that some log entries and intents could write or delete, whatever the state. */
export class WrittenKeys {
  readonly #spans: Span[] = [];
  readonly #locked: SpanSet[] = [];
  #set: SpanSet | undefined;

  addEntry(entry: Uint8Array): void {
    this.#set = undefined;
    tryDecode(() => {
      const head = readEntryHead(entry);
      if (entryBodyOf(head) !== EntryBody.clientBatch) return;
      const from = new Reader(entry, head.bodyAt);
      readBatchHead(from);
      const command = emptyCommand();
      for (let left = head.count; left > 0; left--) {
        readCommand(from, command);
        const { op, value } = command;
        if (hasSession(op)) this.#spans.push(commandSpan(command));
        if (op !== Op.prepare && op !== Op.commit) continue;
        const parts = tryDecode(() => partsOf(decodeTransactionCommand(op, value, head.format))) ?? [];
        this.#spans.push(...parts.flatMap(writeSpans));
      }
    });
  }

  addIntent({ exclusive }: Intent): void {
    this.#locked.push(exclusive);
  }

  has(key: Uint8Array): boolean {
    if (this.#spans.length + this.#locked.length === 0) return false;
    this.#set ??= new SpanSet(this.#spans);
    const span = keySpan(key);
    return this.#set.overlaps(span) || this.#locked.some((set) => set.overlaps(span));
  }
}
