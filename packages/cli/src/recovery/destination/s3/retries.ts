import { setTimeout as sleep } from 'node:timers/promises';
import { quote } from '@flotilla/base';
import { CommandFailure } from '../../../framework/failure.ts';

const RETRY_MS = 60_000;
/** Until the server has answered once, the likely cause is a wrong endpoint. */
const FIRST_CONTACT_RETRY_MS = 5_000;
const DELAY_MS_MIN = 100;
const DELAY_MS_MAX = 5_000;
const REPORT_AFTER_MS = 1_000;
const REPORT_EVERY_MS = 10_000;

/** The state of one request. The SDK passes it back with each failure. */
interface Token {
  readonly failedAt?: number;
  readonly wasRejected?: boolean;
  getRetryCount(): number;
  getRetryDelay(): number;
}

interface Failure {
  /** The SDK's classification. */
  readonly errorType: string;
  readonly error?: Error & {
    readonly $metadata?: {
      readonly httpStatusCode?: number;
      readonly credentialsInvalidated?: boolean;
      readonly clockSkewCorrected?: boolean;
    };
  };
}

export interface RetryOptions {
  /** Ends the retries. Later requests, which clean up, get one attempt. */
  readonly signal?: AbortSignal | undefined;
  /** How long a request is retried once the server has answered. */
  readonly retryMs?: number | undefined;
  /** Called from time to time while requests keep failing. */
  readonly onRetry?: ((error: Error, attempts: number) => void) | undefined;
}

function attemptsMax(): number | undefined {
  const text = process.env.AWS_MAX_ATTEMPTS;
  if (!text) return undefined;
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new CommandFailure(`AWS_MAX_ATTEMPTS: ${quote(text)} is not a whole number of 1 or more`);
}

/**
 * A retry strategy for the AWS SDK. The standard one counts attempts against a quota that all requests share, and
 * its waits can be neither reported nor interrupted during an upload.
 */
export class Retries {
  readonly #options: RetryOptions;
  readonly #attemptsMax = attemptsMax();
  #hasAnswered = false;
  /** Set until the next success, so that the cleanup after a failure does not wait as long again. */
  #hasGivenUp = false;
  #reportedAt = Number.NEGATIVE_INFINITY;

  constructor(options: RetryOptions) {
    this.#options = options;
  }

  async acquireInitialRetryToken(): Promise<Token> {
    return { getRetryCount: () => 0, getRetryDelay: () => 0 };
  }

  /** Resolves when the next attempt is due, and rejects if there is none. */
  async refreshRetryTokenForRetry(token: Token, { errorType, error }: Failure): Promise<Token> {
    const { httpStatusCode, credentialsInvalidated, clockSkewCorrected } = error?.$metadata ?? {};
    if (httpStatusCode !== undefined) this.#hasAnswered = true;
    // The SDK has refreshed its credentials or its clock, which helps at once or never.
    const wasRejected = credentialsInvalidated === true || clockSkewCorrected === true;
    if (errorType !== 'TRANSIENT' && errorType !== 'THROTTLING') throw error;
    if (wasRejected && token.wasRejected === true) throw error;
    const now = performance.now();
    const { failedAt = now } = token;
    const attempts = token.getRetryCount() + 1;
    this.#hasGivenUp ||= this.#isExhausted(attempts, now - failedAt);
    const { signal, onRetry } = this.#options;
    if (this.#hasGivenUp || signal?.aborted) throw error;
    if (error && now - failedAt >= REPORT_AFTER_MS && now - this.#reportedAt >= REPORT_EVERY_MS) {
      this.#reportedAt = now;
      onRetry?.(error, attempts);
    }
    const delayMs = Math.min(DELAY_MS_MAX, DELAY_MS_MIN * 2 ** attempts);
    // An abort only ends the wait.
    await sleep((delayMs * (1 + Math.random())) / 2, undefined, { signal }).catch(() => {});
    signal?.throwIfAborted();
    return { failedAt, wasRejected, getRetryCount: () => attempts, getRetryDelay: () => 0 };
  }

  recordSuccess(): void {
    this.#hasAnswered = true;
    this.#hasGivenUp = false;
  }

  #isExhausted(attempts: number, failingMs: number): boolean {
    if (this.#attemptsMax !== undefined) return attempts >= this.#attemptsMax;
    return failingMs >= (this.#hasAnswered ? (this.#options.retryMs ?? RETRY_MS) : FIRST_CONTACT_RETRY_MS);
  }
}
