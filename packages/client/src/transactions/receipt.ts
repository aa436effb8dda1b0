import { createHash } from 'node:crypto';
import { concatBytes, FlotillaError, quote, utf8Encode } from '@flotilla/base';
import { CANCELLED_RECEIPT, CheckKind, limits, Op } from '@flotilla/wire';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';
import type { Scope } from '../calls/scope.ts';
import { get, write } from '../calls/single-key.ts';
import { TimeLimit } from '../calls/time-limit.ts';
import type { Footprint } from '../core/index.ts';
import {
  ConflictError,
  DeadlineError,
  InvalidArgumentError,
  PermissionDeniedError,
  RequestCancelledError,
  RequestIdReusedError,
} from '../errors.ts';
import { KeySpace } from '../key-space.ts';
import { checkOptions, typeName } from '../options/check.ts';
import { type CallOptions, timeoutOf } from '../promise-operations.ts';
import { textOf, wholeNumber } from '../values.ts';
import { settleRules } from './option-rules.ts';
import type { SettleOptions } from './types.ts';

// Clients of all versions share the keys and values of receipts, so neither may change.
const APPLIED = 'applied';

/** A receipt with a TTL outlasts an open transaction, the longest call, and then the session in which a delayed copy of its commit could execute. */
const TTL_MS_MIN = 3_600_000;
const TIMEOUT_MS_MAX = 600_000;

/** Identifies the checks and writes of an atomic request, whether its keys and values were text or bytes. */
export function digestOf({ checks, writes }: Footprint): string {
  const hash = createHash('sha256');
  const add = (head: string, key: Uint8Array, value?: Uint8Array): void => {
    hash.update(`${head} ${key.length} ${value?.length ?? -1}\n`).update(key);
    if (value !== undefined) hash.update(value);
  };
  for (const check of checks) {
    if (check.kind === CheckKind.value) add('check', check.key, check.value);
    else add(`check ${check.kind} ${check.version}`, check.key);
  }
  for (const { key, value, ttl, update = 'put', isTtlInitial = false } of writes)
    add(`${update} ${ttl} ${isTtlInitial}`, key, value);
  return hash.digest('hex');
}

/** Whether the effects of an earlier call can have caused an error. Other errors would also fail a read of the receipt. */
function mayBeRepeat(error: unknown): boolean {
  if (!(error instanceof FlotillaError)) return true;
  const isOver = ['FLOTILLA_ABORTED', 'FLOTILLA_CLOSED', 'FLOTILLA_CLUSTER_CLOSED'].includes(error.code);
  return error.retry === 'never' && error.outcome === 'not-applied' && !isOver;
}

/**
 * The record that decides a request ID (docs/internals/transactions.md). A commit and `settle` both create it
 * only if it is absent, so the first of them wins. It lies outside the namespace, whose scans, watches and
 * range deletes must not meet it.
 */
export class Receipt {
  /** Set for an atomic request. The writes of other transactions depend on their reads, and cannot be compared. */
  digest: string | undefined;
  /** The limits of the whole call. */
  readonly options: CallOptions & { readonly timeout: number };
  readonly #root: Scope;
  readonly #id: string;
  readonly #key: Uint8Array;
  /** 0 if the receipt never expires. */
  readonly #ttl: number;
  readonly #openUntilMs: number;

  constructor({ core, keys }: Scope, id: unknown, options: SettleOptions) {
    if (typeof id !== 'string' || id === '') {
      throw new InvalidArgumentError(
        `a request ID must be a string such as crypto.randomUUID(), not ${id === '' ? 'empty' : typeName(id)}`,
      );
    }
    const bytesMax = limits.keyBytes - RECEIPT_PREFIX.length;
    const name = utf8Encode(id).length > bytesMax ? undefined : keys.stored(id);
    if (name === undefined || name.length > bytesMax)
      throw new InvalidArgumentError(
        `a request ID has at most ${bytesMax} bytes, including its namespace: use a shorter one`,
      );
    this.#root = { core, keys: KeySpace.root };
    this.#id = id;
    this.#key = concatBytes(RECEIPT_PREFIX, name);
    this.#ttl =
      options.requestTtl === undefined ? 0 : wholeNumber(options.requestTtl, 'requestTtl', TTL_MS_MIN);
    this.#openUntilMs = core.deadlineMs(TIMEOUT_MS_MAX);
    this.options = {
      ...options,
      timeout: Math.min(timeoutOf(options) ?? core.settings.timeoutMs, TIMEOUT_MS_MAX),
    };
  }

  /** Makes a commit create the receipt, and fail if it exists. */
  addTo({ checks, writes }: Footprint): Footprint {
    const key = this.#key;
    return {
      checks: [...checks, { kind: CheckKind.version, key, version: 0 }],
      writes: [...writes, { key, value: utf8Encode(this.#text), ttl: this.#ttl }],
    };
  }

  /** Whether a check is the one that `addTo` adds. */
  owns({ key }: { readonly key: Uint8Array }): boolean {
    return key === this.#key;
  }

  /** Runs a commit that includes the receipt. Returns undefined if an earlier call was applied instead. */
  async once<T>(commit: () => Promise<T>): Promise<T | undefined> {
    if (this.#root.core.ports.clock.monoMs() >= this.#openUntilMs)
      throw new DeadlineError(
        `the transaction with the request ID ${quote(this.#id)} was open for more than 10 minutes: begin it again`,
      );
    const limit = this.#limit();
    try {
      return await commit();
    } catch (error) {
      const found = mayBeRepeat(error) ? await this.#read(limit) : undefined;
      if (found === undefined) throw error;
      if (found === this.#text) return undefined;
      const details = { requestId: this.#id };
      if (found === CANCELLED_RECEIPT)
        throw new RequestCancelledError(
          `the request ID ${quote(this.#id)} was settled as not applied: send the request with a new ID`,
          { details },
        );
      throw new RequestIdReusedError(
        `a different request was applied with the ID ${quote(this.#id)}: nothing was changed; use a new ID, or repeat exactly the same checks and writes`,
        { details },
      );
    }
  }

  async settle(): Promise<'applied' | 'not-applied'> {
    const limit = this.#limit();
    for (;;) {
      const found = await this.#read(limit);
      if (found !== undefined) return found === CANCELLED_RECEIPT ? 'not-applied' : 'applied';
      try {
        await write(this.#root, Op.put, this.#key, CANCELLED_RECEIPT, {
          ...limit.next(),
          ifAbsent: true,
          ...(this.#ttl > 0 && { ttl: this.#ttl }),
        });
        return 'not-applied';
      } catch (error) {
        if (!(error instanceof ConflictError)) throw this.#explain(error);
      }
    }
  }

  get #text(): string {
    return this.digest === undefined ? APPLIED : `${APPLIED} ${this.digest}`;
  }

  #limit(): TimeLimit {
    return new TimeLimit(
      this.#root.core,
      this.options,
      () => `the deadline passed before the request ID ${quote(this.#id)} was looked up: repeat the call`,
    );
  }

  async #read(limit: TimeLimit): Promise<string | undefined> {
    try {
      return (await get(this.#root, this.#key, limit.next()))?.text();
    } catch (error) {
      throw this.#explain(error);
    }
  }

  /** A store's denial names no key. */
  #explain(error: unknown): unknown {
    if (!(error instanceof PermissionDeniedError)) return error;
    const name = textOf(this.#key.subarray(RECEIPT_PREFIX.length));
    return new PermissionDeniedError(
      `the request ID ${quote(name)} must start with a prefix that the user may read and write: ${error.message}`,
      { outcome: error.outcome, details: { ...error.details, requestId: this.#id }, cause: error },
    );
  }
}

export async function settle(
  scope: Scope,
  id: string,
  options: SettleOptions,
): Promise<'applied' | 'not-applied'> {
  checkOptions('settle', options, settleRules);
  return await new Receipt(scope, id, options).settle();
}
