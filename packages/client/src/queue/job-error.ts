import { FlotillaError } from '@flotilla/base';
import { InvalidArgumentError } from '../errors.ts';
import { adviceByName, checkOptions, type OptionRules, typeName } from '../options/check.ts';
import { DELAY_MS_MAX } from './options.ts';

/** A registered symbol, because a handler and its worker may use different copies of this module. */
const BRAND = Symbol.for('flotilla.JobError');

const rules: OptionRules<JobErrorOptions> = {
  options: { final: 'value', delay: 'value', cause: 'value' },
  advice: adviceByName({ 'use "delay", in ms': 'retryAfter', 'use "final"': 'retry' }),
  suggest: () => 'use new JobError(message, { final: true }) or new JobError(message, { delay })',
};

/** The options of a `JobError`. */
export interface JobErrorOptions {
  /** Fails the job now, even if it has attempts left. */
  readonly final?: boolean | undefined;
  /** The pause before the next attempt, in ms, in place of the job's backoff. It has no effect after the last attempt. */
  readonly delay?: number | undefined;
  /** The error that the handler has caught. It is stored with the message. */
  readonly cause?: unknown;
}

/**
 * A handler throws this error to fail its job at once, or to choose the pause before the next attempt. Workers ignore the
 * properties of all other errors.
 *
 * @example
 * ```ts
 * import { JobError } from 'flotilla/client';
 *
 * db.queue<string>('hooks').work(async (job) => {
 *   const { ok, status } = await fetch(job.data, { method: 'POST', signal: job.signal });
 *   if (!ok) throw new JobError(`status ${status}`, { final: status === 410, delay: 60_000 });
 * });
 * ```
 */
export class JobError extends FlotillaError {
  override readonly code = 'FLOTILLA_JOB_FAILED';
  override readonly retry = 'never';
  /** Whether the job fails now. */
  readonly final: boolean;
  /** The pause before the next attempt, in whole ms. */
  readonly delay: number | undefined;

  constructor(message: string, options: JobErrorOptions = {}) {
    checkOptions('JobError', options, rules);
    const { final = false, delay, cause } = options;
    super(message, {}, cause === undefined ? undefined : { cause });
    if (typeof final !== 'boolean')
      throw new InvalidArgumentError(`final must be true or false, not ${typeName(final)}`, { cause: this });
    if (delay !== undefined && !(typeof delay === 'number' && delay <= DELAY_MS_MAX)) {
      const given = typeof delay === 'number' ? delay : typeName(delay);
      throw new InvalidArgumentError(`delay must be a number of ms up to ${DELAY_MS_MAX}, not ${given}`, {
        cause: this,
      });
    }
    this.name = 'JobError';
    this.final = final;
    // A pause that was computed from a date can be negative.
    this.delay = delay === undefined ? undefined : Math.max(0, Math.ceil(delay));
    Object.defineProperty(this, BRAND, { value: true });
  }
}

export function isJobError(thrown: unknown): thrown is JobError {
  return Object.hasOwn(Object(thrown), BRAND);
}
