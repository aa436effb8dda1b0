import {
  assert,
  CONTROLLER_GID,
  DecodeError,
  InvariantError,
  NewerFormatError,
  Reader,
  utf8Encode,
  Writer,
  Xxh64,
} from '@flotilla/base';
import type { ControlCodec, StateStore } from '@flotilla/ports';
import {
  type ClusterConfig,
  type ConfigSummary,
  clusterFormat,
  defaultPolicy,
  entryFormats,
  isSupportedFormat,
  newGroupRecord,
  type StoreInfo,
} from '@flotilla/wire';
import {
  type ControllerCommand,
  type ControllerRequest,
  commandToControlValue,
  decide,
  decodeControllerRequest,
  entryFormatOf,
  parseControllerCommand,
} from './commands/command.ts';
import { type Changed, type ControllerView, changedConfig, type Decision } from './commands/decision.ts';
import { type ControllerResponse, encodeControllerResponse, refusal, success } from './commands/response.ts';
import { ResponseTable } from './commands/response-table.ts';
import { type ControllerEntryHead, Row, readControllerEntryHead, rowKey } from './format.ts';
import { ConfigHistory } from './history.ts';
import type { PlannedMove } from './planner/intents.ts';
import { movesBetween } from './planner/intents.ts';

export interface ControllerGroupOptions {
  readonly store: StateStore;
  /** Prefix of all keys of this replica's state. */
  readonly prefix: Uint8Array;
  readonly codec: ControlCodec;
}

/** The result of a dry run. */
export interface Preview {
  /** The response that the command would get, but with the current config number. */
  readonly answer: ControllerResponse;
  readonly moves: readonly PlannedMove[];
  /** The resulting config, or the current one if nothing would change. */
  readonly after: ClusterConfig;
}

/** The config before bootstrap. */
export const EMPTY_CONFIG: ClusterConfig = {
  number: 0,
  cause: '',
  author: '',
  atMs: 0,
  shards: [],
  groups: [],
  controller: newGroupRecord(CONTROLLER_GID, 0, []),
  stores: [],
  policy: defaultPolicy,
  format: 1,
};

/** The first byte of the meta row is the cluster format plus this, so that an older binary reads no other row. */
const META_FORMAT_OFFSET = 1;

/**
 * State machine of the controller group. `apply` handles any entry and reads only the entry and the state, so
 * all replicas produce the same responses. Rows are written as each entry is applied, and `load` rebuilds the
 * in-memory state from them.
 */
export class ControllerGroup {
  readonly #store: StateStore;
  readonly #prefix: Uint8Array;
  readonly #codec: ControlCodec;
  readonly #responses: ResponseTable;
  readonly #history: ConfigHistory;
  readonly #hasher = new Xxh64();
  readonly #view: ControllerView;
  #config = EMPTY_CONFIG;
  #clusterId = '';
  #lastTimestamp = 0;
  #lastIndex = 0;

  constructor(options: ControllerGroupOptions) {
    this.#store = options.store;
    this.#prefix = options.prefix;
    this.#codec = options.codec;
    this.#responses = new ResponseTable(options.store, options.prefix);
    this.#history = new ConfigHistory(options.store, options.prefix);
    const group = this;
    this.#view = {
      get clusterId() {
        return group.#clusterId;
      },
      get config() {
        return group.#config;
      },
      formerVersion: (storeId, incarnation) => group.#formerVersion(storeId, incarnation),
    };
  }

  /** Latest config; number 0 before bootstrap. */
  get config(): ClusterConfig {
    return this.#config;
  }

  /** The ID of the cluster; empty before bootstrap. */
  get clusterId(): string {
    return this.#clusterId;
  }

  /** Highest log time applied, in ms. */
  get lastStamp(): number {
    return this.#lastTimestamp;
  }

  /** Returns the current or any earlier config. */
  configAt(number: number): ClusterConfig | undefined {
    return number === this.#config.number && number > 0 ? this.#config : this.#history.get(number);
  }

  /** Returns a config's metadata without reconstructing its shard map. */
  summaryAt(number: number): ConfigSummary | undefined {
    return this.#history.summary(number);
  }

  /** Returns whether the request has a stored response: a success or a final refusal. */
  hasAnswered(requestId: string): boolean {
    return this.#responses.get(requestId) !== undefined;
  }

  /** Returns the response and moves that a command would produce now, without changing state. */
  preview(command: ControllerCommand, config: ClusterConfig = this.#config): Preview {
    let parsed: ControllerCommand;
    try {
      parsed = parseControllerCommand(commandToControlValue(command), entryFormatOf(command));
    } catch (error) {
      return { answer: malformedEntry(error), moves: [], after: config };
    }
    const decision = decide({ ...this.#view, config }, parsed);
    const answer = this.#responseOf(decision);
    if (decision.kind !== 'changed') return { answer, moves: [], after: config };
    const after = changedConfig(config, decision, { author: '', atMs: this.#lastTimestamp });
    return { answer, moves: movesBetween(config, after), after };
  }

  /** Loads the state from storage, at startup and after a snapshot is installed. */
  load(): void {
    this.#config = EMPTY_CONFIG;
    this.#clusterId = '';
    this.#lastTimestamp = 0;
    this.#lastIndex = 0;
    const bytes = this.#store.get(this.#metaKey());
    if (bytes !== undefined) this.#readMeta(new Reader(bytes));
    this.#responses.load();
    if (bytes !== undefined) this.#config = this.#history.load() ?? EMPTY_CONFIG;
  }

  #readMeta(from: Reader): void {
    const format = from.u8() - META_FORMAT_OFFSET;
    if (format > entryFormats.max) {
      throw unsupportedFormat('the controller state', format);
    }
    if (format < entryFormats.min) {
      throw new DecodeError(`controller state of format ${format} belongs to another version of Flotilla`, {
        format,
      });
    }
    this.#lastTimestamp = from.u53();
    this.#lastIndex = from.u53();
    this.#clusterId = from.text(1024);
    from.expectEnd();
  }

  /**
   * Applies one committed entry and, if `out` is given, writes the response with the control codec. Throws
   * `DecodeError` for an unknown entry format: this replica must stop, because others may apply the
   * entry.
   */
  apply(index: number, entry: Uint8Array, out: Writer | undefined): void {
    assert(index > this.#lastIndex, () => `entry ${index} after entry ${this.#lastIndex}`);
    this.#lastIndex = index;
    const answer = this.#handleEntry(entry);
    this.#writeMeta();
    out?.raw(encodeControllerResponse(this.#codec, answer));
  }

  /** Replaces the cluster ID and the config outside the log, to recover a stopped replica from a lost quorum. */
  force(clusterId: string, config: ClusterConfig): void {
    assert(config.number > this.#config.number, () => `config ${config.number} is not the newest`);
    this.#clusterId = clusterId;
    // The history must have no gaps, so placeholders take the numbers of the lost configs.
    for (let number = this.#config.number + 1; number <= config.number; number++) {
      const next = number === config.number ? config : { ...config, number, cause: 'lost before a recovery' };
      this.#history.put(this.#config, next);
      this.#config = next;
    }
    this.#writeMeta();
  }

  /** No-op: commands are infrequent, so each entry writes its rows immediately. */
  flush(): void {}

  /** No-op: the controller defers no deletions. */
  durable(): void {}

  #handleEntry(entry: Uint8Array): ControllerResponse {
    const request = this.#read(entry);
    if (!('command' in request)) return request;
    const { requestId, command } = request;
    if (requestId === '') return this.#execute(request);
    this.#hasher.hash(utf8Encode(JSON.stringify(command, omitServerFields)));
    const { high, low } = this.#hasher;
    const earlier = this.#responses.get(requestId);
    if (earlier === undefined) {
      const answer = this.#execute(request);
      // Do not store a retryable refusal, because the client retries with the same ID.
      const isFinal = answer.ok || answer.retry === 'never';
      if (isFinal) this.#responses.add(requestId, { fingerprintHigh: high, fingerprintLow: low, answer });
      return answer;
    }
    if (earlier.fingerprintHigh === high && earlier.fingerprintLow === low) return earlier.answer;
    return refusal(
      'request-id-reused',
      `request id ${requestId} belongs to another command: use a new id for each new request`,
    );
  }

  /** Decodes the request and advances log time. Returns a refusal if the entry is malformed. */
  #read(entry: Uint8Array): ControllerRequest | ControllerResponse {
    let head: ControllerEntryHead | undefined;
    try {
      head = readControllerEntryHead(entry);
    } catch (error) {
      return malformedEntry(error);
    }
    if (!isSupportedFormat(head.format)) {
      throw unsupportedFormat('a controller entry', head.format);
    }
    if (head.stamp > this.#lastTimestamp) this.#lastTimestamp = head.stamp;
    try {
      return decodeControllerRequest(this.#codec, head.body, head.format);
    } catch (error) {
      return malformedEntry(error);
    }
  }

  #execute(request: ControllerRequest): ControllerResponse {
    const decision = decide(this.#view, request.command);
    if (decision.kind === 'changed') this.#change(decision, request.author);
    return this.#responseOf(decision);
  }

  /** The response carries the latest config number, which includes the change once it is applied. */
  #responseOf(decision: Decision): ControllerResponse {
    if (decision.kind === 'refused') return refusal(decision.code, decision.message, decision.retry);
    return success(this.#config.number, decision.kind === 'changed', decision.message);
  }

  #change(change: Changed, author: string): void {
    const former = this.#config;
    this.#config = changedConfig(former, change, { author, atMs: this.#lastTimestamp });
    this.#history.put(former, this.#config);
    if (change.clusterId !== undefined) this.#clusterId = change.clusterId;
    if (change.former !== undefined) this.#rememberFormer(change.former);
  }

  #metaKey(): Uint8Array {
    return rowKey(this.#prefix, Row.meta, new Uint8Array(0));
  }

  #writeMeta(): void {
    const out = new Writer(96);
    out.u8(clusterFormat(this.#config) + META_FORMAT_OFFSET);
    out.u53(this.#lastTimestamp);
    out.u53(this.#lastIndex);
    out.text(this.#clusterId);
    this.#store.put(this.#metaKey(), out.finish());
  }

  #formerKey(storeId: string, incarnation: string): Uint8Array {
    return rowKey(this.#prefix, Row.formerIncarnation, utf8Encode(`${storeId}\0${incarnation}`));
  }

  #formerVersion(storeId: string, incarnation: string): number | undefined {
    const bytes = this.#store.get(this.#formerKey(storeId, incarnation));
    return bytes === undefined ? undefined : new Reader(bytes).u53();
  }

  #rememberFormer(store: StoreInfo): void {
    const out = new Writer(8);
    out.u53(store.addressVersion);
    this.#store.put(this.#formerKey(store.storeId, store.incarnation), out.finish());
  }
}

/**
 * JSON replacer for fingerprints. Omits `loads`, `damaged`, `unavailable` and `checkedAt`, which the server adds and which
 * may differ on a retry.
 */
function omitServerFields(key: string, value: unknown): unknown {
  return key === 'damaged' || key === 'unavailable' || key === 'checkedAt' || value instanceof Uint8Array
    ? undefined
    : value;
}

/** Turns any decoding error into a refusal. Only an invariant violation stops the replica. */
function malformedEntry(error: unknown): ControllerResponse {
  if (error instanceof InvariantError) throw error;
  const why = error instanceof Error ? error.message : String(error);
  return refusal('bad-request', `this entry is not a command of the controller: ${why}`);
}

/**
 * Returns the error for data of a newer format. The public error is a `DecodeError`. Its cause tells the host that
 * the replica is intact.
 */
function unsupportedFormat(what: string, format: number): DecodeError {
  const message = `${what} of format ${format} needs a newer version of Flotilla`;
  return new DecodeError(message, { format }, { cause: new NewerFormatError(message, { format }) });
}
