import { formatChoices, quote } from '@flotilla/base';
import { InvalidArgumentError } from '../errors.ts';
import { TIMER_MS_MAX } from '../leases/lease.ts';
import { adviceByName, checkOptions, type OptionRules, typeName } from '../options/check.ts';
import { callOptions } from '../options/rules.ts';
import type { CallOptions } from '../promise-operations.ts';
import { bytesOf, wholeNumber } from '../values.ts';
import type { JobOptions, ListJobsOptions, QueueOptions, RemoveJobOptions, WorkOptions } from './types.ts';

/** Checks the arguments of a queue's calls, and applies their defaults. */

const NAME_BYTES_MAX = 128;
const ID_BYTES_MAX = 256;
/** 100 years. A due time must fit the digits of a timer's key. */
export const DELAY_MS_MAX: number = 100 * 365 * 86_400_000;
const CONCURRENCY_MAX = 1_000;

export const DEFAULT_RETRIES = { attempts: 5, backoff: 1_000 } as const;

export const queueRules: OptionRules<QueueOptions<unknown>> = {
  options: { schema: 'value' },
  advice: adviceByName({
    'pass it to add()': 'delay attempts backoff defaultJobOptions',
    'pass it to work()': 'concurrency ttl onError',
  }),
  suggest: () => 'use queue(name, { schema })',
};

export const txAddRules: OptionRules<JobOptions> = {
  options: {
    id: 'value',
    ifExists: 'value',
    delay: 'value',
    attempts: 'value',
    backoff: 'value',
  },
  advice: adviceByName({
    'use "id"': 'jobId key',
    'use "delay", in ms': 'at runAt startAfter',
    'use "attempts"': 'retries maxAttempts retryLimit',
    'use schedule()': 'repeat cron',
    'a queue has no priorities or expiry': 'priority ttl',
  }),
  suggest: () => 'use add(data, { id, delay })',
};

export const addRules: OptionRules<JobOptions & CallOptions> = {
  ...txAddRules,
  options: { ...txAddRules.options, ...callOptions },
};

export const callRules: OptionRules<CallOptions> = {
  options: callOptions,
  advice: adviceByName({ 'this call has no dry run': 'plan dryRun' }),
};

export const removeRules: OptionRules<RemoveJobOptions> = {
  ...callRules,
  options: { searchTimers: 'boolean', ...callOptions },
};

export const listRules: OptionRules<ListJobsOptions> = {
  options: { limit: 'value', ...callOptions },
  suggest: () => 'use list(state, { limit })',
};

const workRules: OptionRules<WorkOptions> = {
  options: { concurrency: 'value', ttl: 'value', timeout: 'value', onError: 'value' },
  advice: adviceByName({
    'pass it to add()': 'attempts backoff',
    'call close() on the worker': 'signal',
  }),
  suggest: () => 'use work(handler, { concurrency })',
};

export function within(given: number, what: string, least: number, most: number): number {
  if (typeof given === 'number' && given > most)
    throw new InvalidArgumentError(`${what} must be at most ${most}, not ${given}`);
  return wholeNumber(given, what, least);
}

export function checkText(given: string, what: string, bytesMax: number): void {
  if (typeof given !== 'string')
    throw new InvalidArgumentError(`${what} must be a string, not ${typeName(given)}`);
  const { length } = bytesOf(given, what);
  if (length === 0 || length > bytesMax)
    throw new InvalidArgumentError(`${what} must have 1 to ${bytesMax} bytes, not ${length}`);
}

/** A brace would change the hash tag, and could put one queue's keys inside another's prefix. */
export function checkName(name: string): void {
  checkText(name, 'the name of a queue', NAME_BYTES_MAX);
  if (/[{}\p{Cc}]/u.test(name))
    throw new InvalidArgumentError('the name of a queue must not contain braces or control characters');
}

export function checkId(id: string): void {
  checkText(id, 'the ID of a job', ID_BYTES_MAX);
}

export interface JobSettings {
  readonly id: string | undefined;
  readonly ifExists: JobOptions['ifExists'];
  readonly delay: number;
  readonly attempts: number;
  readonly backoff: number;
}

/** BullMQ's `add(name, data)` has a string as its data, and unknown options. */
function checkNotJobName(data: unknown, options: JobOptions, rules: OptionRules<JobOptions>): void {
  if (typeof data !== 'string' || typeName(options) !== 'an object') return;
  const isKnown = (name: string): boolean =>
    Object.hasOwn(rules.options, name) || rules.advice?.has(name.toLowerCase()) === true;
  const name = Object.keys(options).find((each) => !isKnown(each));
  if (name === undefined) return;
  throw new InvalidArgumentError(
    `${quote(name)} is not an option of add, which takes (data, options): use ${formatChoices(Object.keys(rules.options))}. ` +
      "A job has no name: in place of add('welcome', { to }), use add({ name: 'welcome', to })",
  );
}

export function retriesOf(
  options: Pick<JobOptions, 'attempts' | 'backoff'>,
): Pick<JobSettings, 'attempts' | 'backoff'> {
  const { attempts = DEFAULT_RETRIES.attempts, backoff = DEFAULT_RETRIES.backoff } = options;
  return {
    attempts: wholeNumber(attempts, 'attempts', 1),
    backoff: within(backoff, 'backoff', 0, DELAY_MS_MAX),
  };
}

export function jobSettingsOf(
  data: unknown,
  options: JobOptions,
  rules: OptionRules<JobOptions>,
): JobSettings {
  checkNotJobName(data, options, rules);
  checkOptions('add', options, rules);
  const { id, ifExists, delay = 0 } = options;
  if (id !== undefined) checkId(id);
  if (ifExists !== undefined && ifExists !== 'keep' && ifExists !== 'replace')
    throw new InvalidArgumentError("ifExists must be 'keep' or 'replace': omit it to refuse a duplicate");
  if (ifExists !== undefined && id === undefined)
    throw new InvalidArgumentError(
      'ifExists needs the ID that identifies a duplicate: use add(data, { id, ifExists })',
    );
  return { id, ifExists, delay: within(delay, 'delay', 0, DELAY_MS_MAX), ...retriesOf(options) };
}

export interface WorkSettings {
  readonly concurrency: number;
  readonly ttl: number;
  readonly timeout: number | undefined;
  readonly onError: WorkOptions['onError'];
}

export function workSettingsOf(options: WorkOptions): WorkSettings {
  checkOptions('work', options, workRules);
  const { concurrency = 1, ttl = 30_000, timeout, onError } = options;
  if (onError !== undefined && typeof onError !== 'function')
    throw new InvalidArgumentError(`onError must be a function, not ${typeName(onError)}`);
  return {
    concurrency: within(concurrency, 'concurrency', 1, CONCURRENCY_MAX),
    ttl: within(ttl, 'ttl', 2_000, TIMER_MS_MAX),
    timeout: timeout === undefined ? undefined : within(timeout, 'timeout', 1, TIMER_MS_MAX),
    onError,
  };
}
