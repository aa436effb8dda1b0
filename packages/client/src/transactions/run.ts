import { FlotillaError, isTooLate } from '@flotilla/base';
import { admitted } from '../calls/pending.ts';
import type { Scope } from '../calls/scope.ts';
import { TimeLimit } from '../calls/time-limit.ts';
import { nextTurn } from '../calls/timer.ts';
import { type Conflict, Contender, type Footprint, newPriority } from '../core/index.ts';
import { advisedDelayMs } from '../core/retry/backoff.ts';
import { withCount } from '../counts.ts';
import { InvalidArgumentError, OverloadedError } from '../errors.ts';
import { checkNoOptions, checkOptions, limitArguments, typeName } from '../options/check.ts';
import { type CallOptions, checkSignal, timeoutOf } from '../promise-operations.ts';
import { traced } from '../telemetry.ts';
import { TransactionBuffer } from './buffer.ts';
import { commit, conflictError, validate } from './commit.ts';
import { waitOf, withContendedKey } from './contention.ts';
import { commitRules, txCommitAdvice } from './option-rules.ts';
import { digestOf, Receipt } from './receipt.ts';
import { SlowReads } from './slow-reads.ts';
import type { AtomicRequest, CommitOptions, CommitResult, TransactionResult, Tx, Write } from './types.ts';

/** The three ways to run a transaction. */

type Options = Partial<CommitOptions>;

const REPEATED = Object.freeze({ repeated: true, increments: Object.freeze([]) });

/** Checks the options, and returns the receipt that they ask for. */
function receiptOf(scope: Scope, call: string, options: Options): Receipt | undefined {
  checkOptions(call, options, commitRules);
  if (options.applyOnce === true) return new Receipt(scope, options.requestId, options);
  if (options.requestId === undefined && options.requestTtl === undefined) return undefined;
  throw new InvalidArgumentError(
    'requestId and requestTtl need applyOnce: use { applyOnce: true, requestId } with an ID that no other commit has, or omit them',
  );
}

function returnsResult({ applyOnce, results }: Options): boolean {
  return applyOnce === true || typeof results === 'boolean';
}

function resultOf(
  { keys }: Scope,
  { results }: TransactionBuffer,
): CommitResult & { readonly repeated: false } {
  const increments = [...(results ?? [])].map(([{ key }, sum]) =>
    withCount({ key: keys.nameOf(key) }, String(sum)),
  );
  return { repeated: false, increments };
}

/**
 * Returns the checks and writes of a transaction. Explicit checks come first, so that a part reports them before a
 * stale read.
 */
function footprintOf(tx: TransactionBuffer): Footprint {
  return { checks: [...tx.explicit, ...tx.reads.checks()], writes: tx.writes };
}

function finish(
  scope: Scope,
  tx: TransactionBuffer,
  run: Footprint,
  contender: Contender,
  options: CallOptions,
  receipt: Receipt | undefined,
): Promise<Conflict | undefined> {
  const { priority, tickets } = contender;
  contender.beforeCommit(run);
  const { checks, writes } = receipt?.addTo(run) ?? run;
  const isReadOnly = tx.explicit.length === 0 && writes.length === 0;
  const request = { checks, writes, priority, tickets };
  return (isReadOnly ? validate : commit)(scope, request, options, tx.results);
}

/** Returns a conflict unless the body saw consistent data. If that stays unknown, the error that says why is thrown. */
async function staleRead(
  scope: Scope,
  tx: TransactionBuffer,
  priority: number,
  limit: TimeLimit,
  thrown: unknown,
): Promise<Conflict | undefined> {
  try {
    return await validate(scope, { checks: tx.reads.checks(), writes: [], priority }, limit.next());
  } catch (error) {
    throw thrown instanceof FlotillaError ? thrown : error;
  }
}

/** A transaction waits in the client's queues to read, to prepare and to commit. */
const ROUND_TRIPS = 3;

function isPaused({ core }: Scope): boolean {
  return core.settings.waitForTransfers === true && core.links.isCongested;
}

/** Rejects in the next turn, so that a caller that tries again at once cannot block the event loop. */
async function refuse({ core }: Scope): Promise<never> {
  const retryAfterMs = advisedDelayMs(core.backlogMs);
  await nextTurn(core);
  throw new OverloadedError(
    `the transaction would not finish in time behind this client's earlier calls: reduce the load, or retry in ${retryAfterMs} ms`,
    { details: { retryAfterMs } },
  );
}

export async function runTransaction<T>(
  scope: Scope,
  body: (tx: Tx) => Promise<T>,
  options: Options,
): Promise<T | TransactionResult<T>> {
  if (typeof body !== 'function')
    throw new InvalidArgumentError(
      `a transaction needs a function, not ${typeName(body)}: use transaction(async (tx) => ...), or atomic()`,
    );
  const receipt = receiptOf(scope, 'transaction', options);
  if (receipt !== undefined)
    return (await receipt.once(() => contend(scope, body, receipt.options, receipt))) ?? REPEATED;
  const result = await contend(scope, body, options, undefined);
  return returnsResult(options) ? result : result.value;
}

async function contend<T>(
  scope: Scope,
  body: (tx: Tx) => Promise<T>,
  options: Options,
  receipt: Receipt | undefined,
): Promise<TransactionResult<T> & { readonly repeated: false }> {
  const timeoutMs = timeoutOf(options) ?? scope.core.settings.timeoutMs;
  if (isTooLate(ROUND_TRIPS * scope.core.backlogMs, timeoutMs) && !isPaused(scope)) await refuse(scope);
  const contender = new Contender(scope.core, timeoutMs);
  const slowReads = new SlowReads();
  try {
    const { value, run, tx } = await runUntilValid(scope, body, options, contender, receipt, slowReads);
    contender.end(run);
    return { repeated: false, increments: resultOf(scope, tx).increments, value };
  } catch (error) {
    contender.end(undefined);
    throw slowReads.explain(scope, contender, withContendedKey(scope, contender, error));
  }
}

async function runUntilValid<T>(
  scope: Scope,
  body: (tx: Tx) => Promise<T>,
  options: Options,
  contender: Contender,
  receipt: Receipt | undefined,
  slowReads: SlowReads,
): Promise<{ readonly tx: TransactionBuffer; readonly value: T; readonly run: Footprint }> {
  const limit = new TimeLimit(
    scope.core,
    options,
    () => 'the deadline of the transaction passed: nothing was applied',
  );
  for (;;) {
    checkSignal(options.signal);
    const tx = new TransactionBuffer(scope, () => limit.next(), contender);
    if (options.results === true) tx.results = new Map();
    let end: { readonly value: T } | { readonly thrown: unknown };
    try {
      end = { value: await body(tx) };
      tx.isOpen = false;
      for (const validation of tx.validations) await validation;
      tx.partialCopies?.check(tx.writes);
    } catch (thrown) {
      end = { thrown };
    }
    tx.isOpen = false;
    if (tx.usage.error !== undefined) throw tx.usage.error;
    const run = footprintOf(tx);
    slowReads.addRun(tx.reads.size, run.writes.length);
    let conflict: Conflict | undefined;
    if ('value' in end) {
      conflict = await finish(scope, tx, run, contender, limit.next(), receipt);
      if (conflict === undefined) return { value: end.value, run, tx };
      if (tx.explicit.includes(conflict.check) || receipt?.owns(conflict.check))
        throw conflictError(scope, conflict);
    } else {
      conflict = await staleRead(scope, tx, contender.priority, limit, end.thrown);
      if (conflict === undefined) throw end.thrown;
    }
    const { check } = conflict;
    limit.attemptFailed();
    await waitOf(contender, options.signal, (done) => contender.afterConflict(run, check, done));
  }
}

/** The timeout applies to each read and to the commit. */
export class OpenTransaction extends TransactionBuffer {
  readonly #scope: Scope;
  readonly #options: CallOptions & { readonly timeout: number };
  readonly #priority: number;
  readonly #receipt: Receipt | undefined;
  readonly #returnsResult: boolean;

  constructor(scope: Scope, options: Options) {
    const receipt = receiptOf(scope, 'a transaction', options);
    const timeout = timeoutOf(receipt?.options ?? options) ?? scope.core.settings.timeoutMs;
    const known = options.signal === undefined ? { timeout } : { timeout, signal: options.signal };
    super(scope, () => known);
    this.#scope = scope;
    this.#options = known;
    this.#priority = newPriority(scope.core);
    this.#receipt = receipt;
    this.#returnsResult = returnsResult(options);
    if (options.results === true) this.results = new Map();
  }

  async commit(options?: unknown): Promise<CommitResult | undefined> {
    checkNoOptions('commit', options, txCommitAdvice);
    return await traced(
      this.#scope,
      'commit',
      admitted(this.#scope.core, () => this.apply(false)),
    );
  }

  /** Commits without publishing a call. The repeat of an atomic request must have the same checks and writes. */
  async apply(isAtomic: boolean): Promise<CommitResult | undefined> {
    if (!this.isOpen) throw new InvalidArgumentError('the transaction has already ended: begin a new one');
    this.isOpen = false;
    for (const validation of this.validations) await validation;
    this.partialCopies?.check(this.writes);
    if (this.usage.error !== undefined) throw this.usage.error;
    const run = footprintOf(this);
    const receipt = this.#receipt;
    if (receipt === undefined) return await this.#commit(run);
    if (isAtomic) receipt.digest = digestOf(run);
    return (await receipt.once(() => this.#commit(run))) ?? REPEATED;
  }

  async #commit(run: Footprint): Promise<CommitResult | undefined> {
    const scope = this.#scope;
    const contender = new Contender(
      scope.core,
      this.#options.timeout,
      this.#priority,
      scope.waitsForTransfers,
    );
    try {
      const conflict = await finish(scope, this, run, contender, this.#options, this.#receipt);
      if (conflict !== undefined) throw conflictError(scope, conflict);
      contender.end(run);
      return this.#returnsResult ? resultOf(scope, this) : undefined;
    } catch (error) {
      contender.end(undefined);
      throw withContendedKey(scope, contender, error);
    }
  }

  /** Ends the transaction without a commit. Nothing is sent before the commit, so there is nothing to undo. */
  rollback(): Promise<void> {
    this.isOpen = false;
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.rollback();
  }
}

function addWrite(tx: Tx, given: Write): void {
  const write = typeName(given) === 'an object' ? given : ({} as Write);
  if ((write.type === 'put' || write.type === 'append') && 'value' in write) {
    const { type, key, value, ...options } = write;
    tx[type](key, value, options);
  } else if (write.type === 'increment') {
    const { type: _, key, by, ...options } = write;
    tx.increment(key, 'by' in write ? by : 1, options);
  } else if (
    write.type === 'delete' &&
    Object.keys(write).every((name) => name === 'type' || name === 'key')
  ) {
    tx.delete(write.key);
  } else {
    throw new InvalidArgumentError(
      "a write must be { type: 'put', key, value, ttl }, { type: 'delete', key }, { type: 'append', key, value } " +
        "or { type: 'increment', key, by, min, max }; conditions go in checks",
    );
  }
}

export async function runAtomic(
  scope: Scope,
  request: AtomicRequest,
  options: Options,
): Promise<CommitResult | undefined> {
  const { checks, writes, ...rest } = {
    checks: [],
    ...(typeName(request) === 'an object' ? request : ({} as AtomicRequest)),
  };
  // A misspelled or undefined list of checks must not make the writes unconditional.
  if (!Array.isArray(checks) || !Array.isArray(writes) || Object.keys(rest).length > 0) {
    throw new InvalidArgumentError(
      'atomic needs exactly { checks, writes }, both arrays; checks may be omitted but not undefined, and applyOnce and requestId belong in the options',
    );
  }
  const tx = new OpenTransaction(scope, options);
  for (const check of checks) tx.check(check);
  for (const write of writes) addWrite(tx, write);
  return await tx.apply(true);
}

limitArguments<Pick<OpenTransaction, 'commit' | 'rollback'>>(OpenTransaction.prototype, {
  async: { commit: 1, rollback: 0 },
  sync: {},
});
