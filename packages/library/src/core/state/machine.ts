import { concatBytes, NewerFormatError, UsageError, utf8Encode, Writer } from '@flotilla/base';
import type { GroupMachine } from '@flotilla/host';
import type { Hasher, LogSink, StateStore, StateView } from '@flotilla/ports';
import type { ReplicaPlace } from '@flotilla/wire';
import type { ApplyContext } from '../../api.ts';
import type { Call, Settled } from '../calls.ts';
import { messageOf, RaftError, ResultError } from '../errors.ts';
import { hasFeature } from '../features.ts';
import {
  entryMessage,
  FIRST_VERSIONS,
  type MachineRecord,
  type MemberRequest,
  type Roster,
  recordMessage,
  type SessionRow,
  type Versions,
} from '../formats.ts';
import { decodeValue } from '../value-codec.ts';
import { isAbove, supportedBy, upgradeAdvice } from '../versions.ts';
import { copyError } from './copy.ts';
import { DigestHistory } from './digest-history.ts';
import { contextOf, type HashOccasion, type Program, refuseAsynchronous, synchronous } from './program.ts';
import { checkImplemented, restoreFailure } from './refusals.ts';
import { decideRequest, initialRoster } from './roster.ts';
import { Transaction } from './transaction.ts';
import { AVOID_WRITES, WriteGuard } from './write-guard.ts';

const RECORD = Uint8Array.of(0);
const DATA = Uint8Array.of(1);
const VALID: Settled = { isOk: true, value: undefined };

/** The key lacks the machine's prefix. */
export type StoredRow = readonly [key: Uint8Array, value: Uint8Array];

export interface ExportedState {
  readonly record: MachineRecord;
  readonly rows: readonly StoredRow[];
}

export interface MachineOptions {
  readonly store: StateStore;
  readonly prefix: Uint8Array;
  readonly hasher: Hasher;
  readonly program: Program;
  /** The monotonic time, which limits the checks of queries and `validate`. */
  readonly now?: () => number;
  /** The members as of the applied index. */
  readonly members: () => readonly ReplicaPlace[];
  /** Returns the calls that wait for an entry, if this node has proposed it. */
  readonly takeCalls: (sessionId: number, sequence: number) => readonly Call[] | undefined;
  /** Called inside apply, when the cluster has raised its versions. */
  readonly onRaised?: () => void;
  /** Receives the failures of `onApplied`. */
  readonly log?: LogSink;
  readonly onApplied: ((command: unknown, result: unknown, context: ApplyContext) => void) | undefined;
}

/** The replicated state machine of a node: sessions, the roster, the running digest and the application's program. */
export class LibraryMachine implements GroupMachine {
  readonly #options: MachineOptions;
  readonly #recordKey: Uint8Array;
  readonly #dataPrefix: Uint8Array;
  readonly #digestInput = new Writer();
  readonly #guard: WriteGuard | undefined;
  /** Undefined until the first entry. */
  #record: MachineRecord | undefined;
  readonly history: DigestHistory;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.#recordKey = recordKey(options.prefix);
    this.#dataPrefix = concatBytes(options.prefix, DATA);
    this.#record = storedRecord(options.store, options.prefix);
    this.history = new DigestHistory(this.#record?.index ?? 0, this.#record?.digestLow ?? 0);
    const { program, now = () => 0 } = options;
    this.#guard = program.memory && new WriteGuard(program.memory, now);
  }

  /** Every change of the members follows an entry, so they are the founders until then. */
  get roster(): Roster {
    return this.#record?.roster ?? initialRoster(this.#options.members());
  }

  /** Those that the cluster uses as of the applied index. */
  get versions(): Versions {
    return this.#record?.versions ?? FIRST_VERSIONS;
  }

  get record(): Readonly<MachineRecord> {
    return this.#record ?? this.#emptyRecord();
  }

  /** The size of the stored snapshot of an object in memory, and otherwise 0. */
  get snapshotBytes(): number {
    return this.#options.program.memory?.snapshotBytes ?? 0;
  }

  get warnings(): string[] {
    return [this.#options.program.warning, this.#guard?.warning].filter((each) => each !== undefined);
  }

  sessionOf(raftId: number): Readonly<SessionRow> | undefined {
    return this.#record?.sessions.find((row) => row.raftId === raftId);
  }

  load(): void {
    this.#checkSupport(this.versions);
    const { program } = this.#options;
    if (this.#record !== undefined && this.#record.kind !== program.kind) {
      const how = this.#record.kind === 'memory' ? 'with' : 'without';
      throw new UsageError(
        `the cluster keeps another kind of state: open the node ${how} the option initial`,
      );
    }
    if (this.history.lastIndex > 0) checkImplemented(program.machine, this.versions.applyVersion);
    this.#loadProgram(true);
  }

  apply(logIndex: number, data: Uint8Array): void {
    const { timeMs, raftId, body } = entryMessage.decode(data);
    this.#record ??= this.#emptyRecord();
    const record = this.#record;
    if (body.kind === 'raise') {
      this.#raise(record, body.versions);
      return;
    }
    if (body.kind === 'commands' && body.commands.length > 0)
      checkImplemented(this.#options.program.machine, this.versions.applyVersion);
    record.timeMs = Math.max(record.timeMs, timeMs);
    if (body.kind === 'open') {
      this.#openSession(record, { raftId, nonce: body.nonce, id: logIndex, sequence: 0 });
      return;
    }
    const session = record.sessions.find(({ id }) => id === body.sessionId);
    // A repeated entry has no effect. Neither has one after a gap, which its proposer sends again.
    if (session === undefined || body.sequence !== session.sequence + 1) return;
    session.sequence = body.sequence;
    const calls = this.#options.takeCalls(body.sessionId, body.sequence);
    if (body.kind === 'members') this.#applyRequest(record, logIndex, body.request, calls?.[0]);
    else
      for (const [at, command] of body.commands.entries()) this.#applyCommand(record, command, calls?.[at]);
  }

  flush(): void {
    if (this.#record !== undefined)
      this.#options.store.put(this.#recordKey, recordMessage.encode(this.#record));
  }

  durable(): void {}

  /** Runs a query on the applied state. Throws only for a fault of the storage. */
  query(query: (state: unknown) => unknown): Settled {
    const { program } = this.#options;
    const run = (transaction: Transaction): unknown => {
      // Such a function could write after the check.
      if (Reflect.get(query, Symbol.toStringTag) === 'AsyncFunction') refuseAsynchronous('a query');
      return program.detach(synchronous('a query', query(program.view(transaction))));
    };
    const call = (): Settled => this.#attempt(this.#begin(), run);
    if (this.#guard === undefined) return call();
    const { result, hasWritten } = this.#guard.run('a query', query, this.versions, call);
    if (!hasWritten) return result.isOk ? result : { isOk: false, cause: copyError(result.cause) };
    const message = `a query cannot change the state, and snapshot must be deterministic: ${AVOID_WRITES}`;
    return { isOk: false, cause: new UsageError(message) };
  }

  /** Changes when later snapshots are due, so only a sole member may do it. */
  checkpoint(): void {
    if (!hasFeature(this.versions.format, 'checkpoints')) return;
    this.#guard?.forget();
    const transaction = this.#begin();
    this.#options.program.checkpoint?.(transaction);
    transaction.commit(new Writer());
  }

  /** Lets the next `load` check its replay up to here. It affects no command and no digest, so any node may do it. */
  storeHash(occasion: HashOccasion = 'running'): void {
    if (!hasFeature(this.versions.format, 'replayChecks')) return;
    const transaction = this.#begin();
    this.#options.program.storeHash?.(transaction, this.history.lastIndex, occasion);
    transaction.commit(new Writer());
  }

  /** Returns a state in memory as it would be stored after a checkpoint. */
  export(): ExportedState | undefined {
    const rows = this.#options.program.export?.(this.versions);
    if (rows === undefined) return undefined;
    const data = rows.map(([key, value]): StoredRow => [concatBytes(DATA, utf8Encode(key)), value]);
    return { record: { ...this.record }, rows: [[RECORD, recordMessage.encode(this.record)], ...data] };
  }

  #loadProgram(isChecked: boolean): void {
    const { program } = this.#options;
    this.#guard?.forget();
    const loaded = this.#attempt(this.#begin(), (transaction) => program.load(transaction, isChecked));
    if (!loaded.isOk) throw restoreFailure(loaded.cause);
  }

  #emptyRecord(): MachineRecord {
    const { kind } = this.#options.program;
    return {
      kind,
      index: 0,
      timeMs: 0,
      digestLow: 0,
      digestHigh: 0,
      roster: this.roster,
      sessions: [],
      versions: undefined,
    };
  }

  #checkSupport(versions: Versions): void {
    const advice = upgradeAdvice(supportedBy(this.#options.program.machine), versions);
    if (advice !== undefined) throw new NewerFormatError(advice, { ...versions });
  }

  #raise(record: MachineRecord, versions: Versions): void {
    const former = this.versions;
    if (!isAbove(versions, former)) return;
    this.#checkSupport(versions);
    this.#guard?.forget();
    const transaction = this.#begin(versions);
    const raised = this.#attempt(transaction, () => this.#options.program.raise?.(transaction, former));
    if (!raised.isOk) throw restoreFailure(raised.cause);
    // Digests belong to commands. The next snapshot covers these writes.
    transaction.commit(new Writer());
    record.versions = versions;
    this.#options.onRaised?.();
  }

  /** Replaces the member's session, and drops those of former members. */
  #openSession(record: MachineRecord, row: SessionRow): void {
    if (this.sessionOf(row.raftId)?.nonce === row.nonce) return;
    const members = this.#options.members().map(({ raftId }) => raftId);
    const others = record.sessions.filter(({ raftId }) => raftId !== row.raftId);
    record.sessions = [...others, row].filter(({ raftId }) => members.includes(raftId));
  }

  #applyRequest(
    record: MachineRecord,
    logIndex: number,
    request: MemberRequest,
    call: Call | undefined,
  ): void {
    const view = { logIndex, members: this.#options.members(), roster: record.roster };
    const { answer, roster = record.roster } = decideRequest(view, request);
    // The new member copies the journal, and replays it with its own code.
    if (request.kind === 'add' && roster !== record.roster) this.storeHash();
    record.roster = roster;
    call?.resolve(answer);
  }

  #applyCommand(record: MachineRecord, encoded: Uint8Array, call: Call | undefined): void {
    const { program, hasher } = this.#options;
    const { format, applyVersion } = this.versions;
    const context = contextOf(program.machine, ++record.index, record.timeMs, applyVersion);
    const transaction = this.#begin();
    let command: unknown;
    const verdict = this.#validate(transaction, encoded, context);
    const isValid = verdict.isOk;
    if (isValid) this.#guard?.forget();
    const attempt = this.#attempt(transaction, () => {
      if (!verdict.isOk) throw verdict.cause;
      command = decodeValue(encoded);
      return program.apply(transaction, command, context, encoded);
    });
    const digest = this.#digestInput;
    digest.reset();
    digest.u32(record.digestLow);
    digest.u32(record.digestHigh);
    digest.bool(attempt.isOk);
    if (attempt.isOk) transaction.commit(digest);
    // A node of 0.5.0 reloads after every failure, which can change its state.
    else if (isValid || !hasFeature(format, 'refusalsWithoutReload')) this.#loadProgram(false);
    record.digestLow = hasher.hash(digest.bytes.subarray(0, digest.length));
    record.digestHigh = hasher.high;
    this.history.push(record.digestLow);
    if (attempt.isOk) this.#deliver(command, attempt.value, context, call);
    else call?.reject(commandFailure(attempt.cause, record.index));
  }

  /** Only some nodes copy a result, so a failure must not affect the command. */
  #deliver(command: unknown, result: unknown, context: ApplyContext, call: Call | undefined): void {
    const { program, onApplied, log } = this.#options;
    try {
      onApplied?.(program.detach(command), program.detach(result), { ...context });
      call?.resolve(program.detach(result));
    } catch (cause) {
      const error = new ResultError(context.index, cause);
      if (onApplied !== undefined) log?.log('error', 'callback-failed', { callback: 'onApplied', error });
      call?.reject(error);
    }
  }

  /** The verdict stands even after a write, because only some nodes may notice that. */
  #validate(transaction: Transaction, encoded: Uint8Array, context: ApplyContext): Settled {
    const { program } = this.#options;
    const { machine } = program;
    if (machine.applyVersion === undefined || machine.validate === undefined) return VALID;
    const call = (): Settled =>
      settle(() => {
        // It gets its own copy of the command, because the journal is replayed without it.
        const verdict = machine.validate?.(program.view(transaction), decodeValue(encoded), context);
        if (synchronous('validate', verdict) === false) throw new UsageError('validate returned false');
      });
    return this.#guard?.run('validate', machine.validate, this.versions, call).result ?? call();
  }

  #begin(versions: Versions = this.versions): Transaction {
    return new Transaction(this.#options.store, this.#dataPrefix, versions);
  }

  /** Runs the application's code, and closes the transaction. */
  #attempt(transaction: Transaction, work: (transaction: Transaction) => unknown): Settled {
    const attempt = settle(() => work(transaction));
    transaction.close();
    return attempt;
  }
}

function settle(work: () => unknown): Settled {
  try {
    return { isOk: true, value: work() };
  } catch (cause) {
    return { isOk: false, cause };
  }
}

export function recordKey(prefix: Uint8Array): Uint8Array {
  return concatBytes(prefix, RECORD);
}

/** Returns undefined before the first entry. */
export function storedRecord(view: StateView, prefix: Uint8Array): MachineRecord | undefined {
  const stored = view.get(recordKey(prefix));
  return stored && recordMessage.decode(stored);
}

function commandFailure(cause: unknown, index: number): RaftError {
  const message = `the command failed and changed nothing: ${messageOf(cause)}`;
  return new RaftError('FLOTILLA_COMMAND_FAILED', message, { cause, details: { index } });
}
