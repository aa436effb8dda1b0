import { concatBytes } from '@flotilla/base';
import type { LogSink } from '@flotilla/ports';
import { message, remainingBytes, struct, u53 } from '@flotilla/wire/layout';
import type { ApplyContext, MemoryMachine } from '../../api.ts';
import { messageOf } from '../errors.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';
import { decodeValue, encodeSnapshot } from '../value-codec.ts';
import { type Program, synchronous } from './program.ts';
import type { Transaction } from './transaction.ts';

const SNAPSHOT = 's';
const JOURNAL = 'j';
/** Added to the size of each command, which bounds the number of commands between two snapshots. */
const COMMAND_OVERHEAD_BYTES = 256;
const ADVISED_SNAPSHOT_BYTES = 16_777_216;

const journalRecord = message(struct({ index: u53, timeMs: u53, command: remainingBytes }));

function keyOf(area: string, position: number): string {
  return area + String(position).padStart(8, '0');
}

/**
 * Keeps an object in the map, as a snapshot and a journal of the commands since. A command replaces both with a new
 * snapshot once the journal is as large as the last one, so the cost per command does not grow with the state. All
 * replicas do that at the same commands, so their digests cover the object.
 */
export class MemoryProgram implements Program {
  readonly kind = 'memory';
  readonly #machine: MemoryMachine<unknown, unknown, unknown, unknown>;
  readonly #log: LogSink;
  #state: unknown;
  #snapshotBytes = 0;
  #journalLength = 0;
  #journalBytes = 0;

  constructor(machine: MemoryMachine<unknown, unknown, unknown, unknown>, log: LogSink) {
    this.#machine = machine;
    this.#log = log;
  }

  load(transaction: Transaction): void {
    const machine = this.#machine;
    const snapshot = concatBytes(...transaction.scan({ prefix: SNAPSHOT }).map(({ value }) => value));
    if (snapshot.length === 0) this.#state = machine.initial();
    else if (machine.restore === undefined) this.#state = decodeValue(snapshot);
    else this.#state = machine.restore(decodeValue(snapshot));
    synchronous('initial or restore', this.#state);
    this.#startJournal(snapshot.length);
    for (const { value } of transaction.scan({ prefix: JOURNAL })) {
      const { command, ...context } = journalRecord.decode(value);
      machine.apply(this.#state, decodeValue(command), context);
      this.#count(command);
    }
  }

  apply(transaction: Transaction, command: unknown, context: ApplyContext, encoded: Uint8Array): unknown {
    const { index, timeMs } = context;
    const result = synchronous('apply', this.#machine.apply(this.#state, command, context));
    if (this.#isSnapshotDue(encoded) && this.#writeSnapshot(transaction)) return result;
    const record = journalRecord.encode({ index, timeMs, command: encoded });
    transaction.set(keyOf(JOURNAL, this.#journalLength), record);
    this.#count(encoded);
    return result;
  }

  view(): unknown {
    return this.#state;
  }

  /** Whether the command takes the journal to the size of the snapshot or, after failed attempts, to the next doubling. */
  #isSnapshotDue(command: Uint8Array): boolean {
    let dueBytes = Math.max(this.#snapshotBytes, 1);
    while (dueBytes <= this.#journalBytes) dueBytes *= 2;
    return this.#journalBytes + command.length + COMMAND_OVERHEAD_BYTES >= dueBytes;
  }

  /** Returns false if the state cannot be encoded, and an earlier command may be the cause. */
  #writeSnapshot(transaction: Transaction): boolean {
    const machine = this.#machine;
    let snapshot: Uint8Array;
    try {
      const plain = machine.snapshot === undefined ? this.#state : machine.snapshot(this.#state);
      snapshot = encodeSnapshot(synchronous('snapshot', plain));
    } catch (error) {
      if (this.#journalLength === 0) throw error;
      // Failing this command would fail all later ones too.
      this.#log.log('error', 'memory-snapshot-failed', {
        reason: messageOf(error),
        commands: this.#journalLength,
      });
      return false;
    }
    for (let at = 0; at < this.#journalLength; at++) transaction.set(keyOf(JOURNAL, at), undefined);
    for (let at = 0; at < Math.max(snapshot.length, this.#snapshotBytes); at += VALUE_BYTES_MAX) {
      const part = at < snapshot.length ? snapshot.subarray(at, at + VALUE_BYTES_MAX) : undefined;
      transaction.set(keyOf(SNAPSHOT, at / VALUE_BYTES_MAX), part);
    }
    if (snapshot.length > ADVISED_SNAPSHOT_BYTES) {
      const advice = 'snapshots of this size block the event loop: keep the state in the map on disk';
      this.#log.log('warn', 'memory-state-large', { bytes: snapshot.length, advice });
    }
    this.#startJournal(snapshot.length);
    return true;
  }

  #startJournal(snapshotBytes: number): void {
    this.#snapshotBytes = snapshotBytes;
    this.#journalLength = 0;
    this.#journalBytes = 0;
  }

  #count(command: Uint8Array): void {
    this.#journalLength++;
    this.#journalBytes += command.length + COMMAND_OVERHEAD_BYTES;
  }
}
