import { compareBytes, concatBytes } from '@flotilla/base';
import type { LogSink } from '@flotilla/ports';
import { message, remainingBytes, struct, u53 } from '@flotilla/wire/layout';
import type { ApplyContext, MemoryMachine } from '../../api.ts';
import { dataHash } from '../data-hash.ts';
import { messageOf } from '../errors.ts';
import { hasFeature } from '../features.ts';
import type { Versions } from '../formats.ts';
import { ADVISED_SNAPSHOT_BYTES, VALUE_BYTES_MAX } from '../limits.ts';
import { decodeValue, encodeSnapshot, encodeValue, isPlainObject } from '../value-codec.ts';
import { copyData } from './copy.ts';
import { contextOf, type HashOccasion, type Program, synchronous, type Versioning } from './program.ts';
import { checkImplemented } from './refusals.ts';
import {
  checkReplay,
  deleteHash,
  type HashedState,
  type StoredHash,
  storedHash,
  storeHash,
} from './replay-check.ts';
import type { Transaction } from './transaction.ts';
import type { GuardedState } from './write-guard.ts';

const SNAPSHOT = 's';
const JOURNAL = 'j';
const VERSIONS = 'v';
/** Added to the size of each command, which bounds the number of commands between two snapshots. */
const COMMAND_OVERHEAD_BYTES = 256;
const INEXACT_RESTORE: string =
  'restore changes the state, so a restart can lose data or make a node differ: ' +
  'correct it, so that the snapshot of its result has the same data';
const CHANGED_DATA: string =
  'snapshot or restore changed the data at the start or at a raise: unless that was intended, correct them and ' +
  'restore a backup';

const journalRecord = message(struct({ index: u53, timeMs: u53, command: remainingBytes }));
type Machine = MemoryMachine<unknown, unknown, unknown, unknown> & Versioning;

/** The version of `apply` from a position of the journal onwards. */
type VersionChange = readonly [position: number, applyVersion: number];
const SNAPSHOT_POSITION = -1;

function keyOf(area: string, position: number): string {
  return area + String(position).padStart(8, '0');
}

function partsOf(snapshot: Uint8Array): [string, Uint8Array][] {
  const parts: [string, Uint8Array][] = [];
  for (let at = 0; at < snapshot.length; at += VALUE_BYTES_MAX)
    parts.push([keyOf(SNAPSHOT, parts.length), snapshot.subarray(at, at + VALUE_BYTES_MAX)]);
  return parts;
}

/** Whether a later snapshot omits a field of an earlier one that the state still has. */
function omitsField(...parts: [earlier: unknown, later: unknown, state: unknown]): boolean {
  const [earlier, later, state] = parts.map((part) => (typeof part === 'object' ? part : null));
  if (!earlier || !later || !state || !isPlainObject(earlier) || !isPlainObject(later)) return false;
  return Object.entries(earlier).some(([key, value]) =>
    Object.hasOwn(later, key)
      ? omitsField(value, Reflect.get(later, key), Reflect.get(state, key))
      : Object.hasOwn(state, key),
  );
}

/**
 * Keeps an object in the map, as a snapshot and a journal of the commands since. A command replaces both with a new
 * snapshot once the journal is as large as the last one, so the cost per command does not grow with the state. All
 * replicas do that at the same commands, so their digests cover the object.
 */
export class MemoryProgram implements Program, GuardedState {
  readonly kind = 'memory';
  readonly machine: Machine;
  readonly detach: Program['detach'] = copyData;
  readonly memory: GuardedState = this;
  readonly #log: LogSink;
  #state: unknown;
  #snapshotBytes = 0;
  #journalLength = 0;
  #journalBytes = 0;
  /** Empty in format 1. The journal has changes only if the snapshot of a raise has failed. */
  #versionChanges: readonly VersionChange[] = [];
  /** The hash of the restored snapshot, if `restore` changes its data. */
  #inexactHash: number | undefined;
  #hasChangedData = false;
  #snapshotFailure = 'the event memory-snapshot-failed has the reason';

  constructor(machine: Machine, log: LogSink) {
    this.machine = machine;
    this.#log = log;
  }

  get warning(): string | undefined {
    const isOverdue = this.#journalBytes >= Math.max(this.#snapshotBytes, 1) || this.#hasOlderSnapshot();
    if (isOverdue)
      return (
        `snapshots of the state fail (${this.#snapshotFailure}), so each command makes a restart slower: ` +
        'correct that in a new applyVersion, and keep the code of the older ones until this warning ends'
      );
    if (this.#inexactHash !== undefined) return INEXACT_RESTORE;
    return this.#hasChangedData ? CHANGED_DATA : undefined;
  }

  get snapshotBytes(): number {
    return this.#snapshotBytes;
  }

  load(transaction: Transaction, isChecked: boolean): void {
    const expected = isChecked ? storedHash(transaction) : undefined;
    const changes = transaction.get(VERSIONS);
    this.#versionChanges = changes === undefined ? [] : (decodeValue(changes) as VersionChange[]);
    const snapshot = concatBytes(...transaction.scan({ prefix: SNAPSHOT }).map(({ value }) => value));
    if (snapshot.length > 0) checkImplemented(this.machine, this.#versionAt(SNAPSHOT_POSITION));
    this.#state =
      snapshot.length === 0
        ? synchronous('initial', this.machine.initial())
        : this.#decode(snapshot, this.#versionAt(SNAPSHOT_POSITION));
    if (isChecked) this.#checkRestore(snapshot, transaction.versions);
    this.#startJournal(snapshot.length);
    this.#checkReplay(transaction, expected);
    for (const { value } of transaction.scan({ prefix: JOURNAL })) {
      const { command, index, timeMs } = journalRecord.decode(value);
      const context = contextOf(this.machine, index, timeMs, this.#versionAt(this.#journalLength));
      this.machine.apply(this.#state, decodeValue(command), context);
      this.#count(command);
      this.#checkReplay(transaction, expected);
    }
  }

  storeHash(transaction: Transaction, index: number, occasion: HashOccasion): void {
    if (this.#snapshotBytes === 0) return;
    try {
      storeHash(transaction, this.#hashedState(), index, occasion);
    } catch (error) {
      // The former hash remains valid for its position.
      if (messageOf(error) !== this.#snapshotFailure) this.#snapshotFailed(error);
    }
  }

  apply(transaction: Transaction, command: unknown, context: ApplyContext, encoded: Uint8Array): unknown {
    const { index, timeMs } = context;
    const result = synchronous('apply', this.machine.apply(this.#state, command, context));
    if (this.#isSnapshotDue(encoded)) {
      try {
        this.#writeSnapshot(transaction, this.#state);
        return result;
      } catch (error) {
        // If the cause may be older than this command, failing it would fail all later ones too.
        if (this.#journalLength === 0 && !this.#hasOlderSnapshot()) throw error;
        this.#snapshotFailed(error);
      }
    }
    const record = journalRecord.encode({ index, timeMs, command: encoded });
    transaction.set(keyOf(JOURNAL, this.#journalLength), record);
    this.#count(encoded);
    return result;
  }

  /** Takes a snapshot, so that no restart needs the code of the former version. */
  raise(transaction: Transaction, former: Versions): void {
    const { format, applyVersion } = transaction.versions;
    // The stored bytes have had the same meaning since format 2.
    if (hasFeature(former.format, 'storedVersions') && former.applyVersion === applyVersion) {
      if (hasFeature(format, 'oneNaN') && !hasFeature(former.format, 'oneNaN'))
        this.#encodeAgain(transaction);
      return;
    }
    if (this.#snapshotBytes === 0) {
      this.#setVersionChanges(transaction, [[SNAPSHOT_POSITION, applyVersion]]);
      return;
    }
    this.#setVersionChanges(transaction, [...this.#versionChanges, [this.#journalLength, applyVersion]]);
    try {
      // The nodes agree only on what the former versions store. The rest depends on when each node has restarted.
      const snapshot = this.#encode(this.#state, former);
      this.#writeSnapshot(transaction, this.#decode(snapshot, former.applyVersion));
      // The cause may be a migration, but also a `snapshot` or `restore` that loses data.
      if (hasFeature(format, 'dataHashes') && !this.#keepsData(snapshot, former, transaction.versions))
        this.#hasChangedData = true;
    } catch (error) {
      // The raise stands, because the new version may be the one that repairs the state.
      this.#snapshotFailed(error);
      this.load(transaction, false);
    }
  }

  checkpoint(transaction: Transaction): void {
    try {
      if (this.#journalLength === 0) return;
      // No warning has preceded such a loss, and a replay of the journal avoids it.
      if (this.#inexactHash === undefined && this.#restoreChangesData(transaction.versions)) return;
      this.#writeSnapshot(transaction, this.#state);
    } catch (error) {
      this.#snapshotFailed(error);
    }
  }

  export(versions: Versions): [string, Uint8Array][] | undefined {
    if (this.#snapshotBytes === 0) return undefined;
    try {
      const { format, applyVersion } = versions;
      const rows = partsOf(this.#encode(this.#state, versions));
      if (hasFeature(format, 'storedVersions'))
        rows.push([VERSIONS, encodeValue([[SNAPSHOT_POSITION, applyVersion]], format)]);
      return rows;
    } catch (error) {
      this.#snapshotFailed(error);
      return undefined;
    }
  }

  view(): unknown {
    return this.#state;
  }

  encode(versions: Versions): Uint8Array {
    return this.#encode(this.#state, versions);
  }

  revert(snapshot: Uint8Array, versions: Versions): boolean {
    try {
      const restored = this.#decode(snapshot, versions.applyVersion);
      if (dataHash(this.#encode(restored, versions)) !== dataHash(snapshot)) return false;
      this.#state = restored;
      return true;
    } catch {
      return false;
    }
  }

  /** Whether the command takes the journal to the size of the snapshot or, after failed attempts, to the next doubling. */
  #isSnapshotDue(command: Uint8Array): boolean {
    let dueBytes = Math.max(this.#snapshotBytes, 1);
    while (dueBytes <= this.#journalBytes) dueBytes *= 2;
    return this.#journalBytes + command.length + COMMAND_OVERHEAD_BYTES >= dueBytes;
  }

  /** The stored snapshot and hash may cover a NaN with other bytes, which a restart would take for changed data. */
  #encodeAgain(transaction: Transaction): void {
    try {
      if (this.#snapshotBytes > 0) this.#writeSnapshot(transaction, this.#state);
    } catch (error) {
      this.#snapshotFailed(error);
      deleteHash(transaction);
    }
  }

  #checkReplay({ versions }: Transaction, expected: StoredHash | undefined): void {
    if (expected?.position !== this.#journalLength) return;
    const outcome = checkReplay(this.#hashedState(), expected, versions);
    if (outcome === 'changed-data') this.#hasChangedData = true;
    else if (outcome !== 'equal') this.#log.log('warn', outcome, { index: expected.index });
  }

  #hashedState(): HashedState {
    return {
      machine: this.machine,
      position: this.#journalLength,
      inexactHash: this.#inexactHash,
      hasOlderSnapshot: this.#hasOlderSnapshot(),
      encode: (versions) => this.encode(versions),
      restoredHash: (snapshot, versions) => this.#restoredHash(snapshot, versions),
    };
  }

  /** A `restore` that changes the snapshot may be unchanged code, so this causes only a warning. */
  #checkRestore(snapshot: Uint8Array, versions: Versions): void {
    if (this.machine.restore === undefined || !hasFeature(versions.format, 'restoredSnapshots')) return;
    if (snapshot.length === 0 || this.#hasOlderSnapshot()) return;
    const hash = dataHash(this.#encode(this.#state, versions));
    this.#inexactHash = hash === dataHash(snapshot) ? undefined : hash;
  }

  #keepsData(snapshot: Uint8Array, former: Versions, { applyVersion }: Versions): boolean {
    try {
      if (dataHash(this.encode(former)) !== dataHash(snapshot)) return false;
      // `restore` may add an empty field again, but each later snapshot would drop its contents.
      const later = this.#convert('snapshot', this.#state, applyVersion);
      return !omitsField(decodeValue(snapshot), later, this.#state);
    } catch {
      // The former version needs a field that the state no longer has.
      return false;
    }
  }

  /** The bytes of another codec can differ for equal data, so they prove nothing. */
  #restoreChangesData(versions: Versions): boolean {
    if (this.machine.restore === undefined) return false;
    const snapshot = this.#encode(this.#state, versions);
    if (decodeValue(snapshot) instanceof Uint8Array) return false;
    return this.#restoredHash(snapshot, versions) !== dataHash(snapshot);
  }

  #restoredHash(snapshot: Uint8Array, versions: Versions): number {
    return dataHash(this.#encode(this.#decode(snapshot, versions.applyVersion), versions));
  }

  /** Stores the state, and continues with it. If the application's code throws, nothing changes. */
  #writeSnapshot(transaction: Transaction, state: unknown): void {
    const { format, applyVersion } = transaction.versions;
    const snapshot = this.#encode(state, transaction.versions);
    const isRestored = hasFeature(format, 'restoredSnapshots') && this.machine.restore !== undefined;
    this.#state = isRestored ? this.#restored(state, snapshot, transaction.versions) : state;
    if (this.#hasOlderSnapshot()) this.#setVersionChanges(transaction, [[SNAPSHOT_POSITION, applyVersion]]);
    for (let at = 0; at < this.#journalLength; at++) transaction.set(keyOf(JOURNAL, at), undefined);
    for (let at = 0; at * VALUE_BYTES_MAX < this.#snapshotBytes; at++)
      transaction.set(keyOf(SNAPSHOT, at), undefined);
    deleteHash(transaction);
    const hash = hasFeature(format, 'dataHashes') ? dataHash(snapshot) : undefined;
    for (const [key, part] of partsOf(snapshot)) transaction.set(key, part, hash);
    if (snapshot.length > ADVISED_SNAPSHOT_BYTES) {
      const advice = 'snapshots of this size block the event loop: keep the state in the map on disk';
      this.#log.log('warn', 'memory-state-large', { bytes: snapshot.length, advice });
    }
    this.#startJournal(snapshot.length);
  }

  /**
   * A restored state may behave slightly differently, so a running node must use it like one that has restarted. If it
   * has other contents, the node keeps the original: otherwise all nodes would lose the same data, unnoticed.
   */
  #restored(original: unknown, snapshot: Uint8Array, versions: Versions): unknown {
    const restored = this.#decode(snapshot, versions.applyVersion);
    const again = this.#encode(restored, versions);
    const isExact =
      compareBytes(again, snapshot) === 0 ||
      (hasFeature(versions.format, 'dataHashes') && dataHash(again) === dataHash(snapshot));
    this.#inexactHash = isExact ? undefined : dataHash(again);
    return isExact ? restored : original;
  }

  #snapshotFailed(error: unknown): void {
    const reason = messageOf(error);
    this.#snapshotFailure = reason;
    this.#log.log('error', 'memory-snapshot-failed', { reason, commands: this.#journalLength });
  }

  #encode(state: unknown, { format, applyVersion }: Versions): Uint8Array {
    return encodeSnapshot(this.#convert('snapshot', state, applyVersion), format);
  }

  #decode(snapshot: Uint8Array, version: number): unknown {
    return this.#convert('restore', decodeValue(snapshot), version);
  }

  #convert(name: 'snapshot' | 'restore', value: unknown, version: number): unknown {
    const { machine } = this;
    const convert = machine[name];
    if (convert === undefined) return value;
    // A function that was not written for versions may give its second parameter another meaning.
    const takesVersion = machine.applyVersion !== undefined && convert !== Array.from;
    return synchronous(name, Reflect.apply(convert, machine, takesVersion ? [value, { version }] : [value]));
  }

  #versionAt(position: number): number {
    return this.#versionChanges.findLast(([from]) => from <= position)?.[1] ?? 1;
  }

  /** Whether the snapshot precedes the last raise. */
  #hasOlderSnapshot(): boolean {
    return this.#versionChanges.some(([position]) => position !== SNAPSHOT_POSITION);
  }

  #setVersionChanges(transaction: Transaction, changes: readonly VersionChange[]): void {
    this.#versionChanges = changes;
    transaction.set(VERSIONS, encodeValue(changes, transaction.versions.format));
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
