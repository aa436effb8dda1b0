import { createHash } from 'node:crypto';
import type { Scope } from '../../calls/scope.ts';
import { InvalidArgumentError } from '../../errors.ts';
import type { JsonCodec } from '../../json/codec.ts';
import { adviceByName, checkOptions, type OptionRules, typeName } from '../../options/check.ts';
import { type NewPayload, payloadOf } from '../add.ts';
import { checkText, retriesOf } from '../options.ts';
import { jobIdOf } from './occurrence.ts';
import { recurrenceOf } from './recurrence.ts';
import type { Recurrence, ScheduleOptions } from './types.ts';

const NAME_BYTES_MAX = 128;

const rules: OptionRules<ScheduleOptions> = {
  options: {
    every: 'value',
    cron: 'value',
    timezone: 'value',
    attempts: 'value',
    backoff: 'value',
    onError: 'value',
  },
  advice: adviceByName({
    'use "timezone"': 'tz zone timeZone utcOffset',
    'use "cron" or "every"': 'pattern interval repeat',
    'the name and the time of an occurrence identify its job': 'id jobId ifExists',
    'a schedule runs from its declaration until close()': 'delay startDate endDate limit immediately signal',
  }),
  suggest: () => "use schedule(name, data, { cron: '30 4 * * *' })",
};

/** The checked arguments of `schedule`. */
export interface Declaration {
  readonly name: string;
  readonly recurrence: Recurrence;
  readonly payload: NewPayload;
  /** Identifies the payload. */
  readonly digest: string;
  readonly onError: ScheduleOptions['onError'];
}

export function checkScheduleName(name: string): void {
  checkText(name, 'the name of a schedule', NAME_BYTES_MAX);
}

export function declarationOf(
  scope: Scope,
  codec: JsonCodec<unknown>,
  name: string,
  data: unknown,
  options: ScheduleOptions,
): Declaration {
  checkScheduleName(name);
  checkOptions('schedule', options, rules);
  const { onError } = options;
  if (onError !== undefined && typeof onError !== 'function')
    throw new InvalidArgumentError(`onError must be a function, not ${typeName(onError)}`);
  const recurrence = recurrenceOf(options);
  const payload = payloadOf(scope, codec, jobIdOf({ schedule: name, at: 0 }), data, retriesOf(options));
  const digest = createHash('sha256').update(payload.bytes).digest('hex').slice(0, 16);
  return { name, recurrence, payload, digest, onError };
}
