import { quote } from '@flotilla/base';
import type { CallOptions, ReadOptions } from '../promise-operations.ts';
import type { RangeOptions } from '../values.ts';
import { adviceByName, type OptionRules, type OptionTable } from './check.ts';

/** The options and the advice that several calls share. The rules of one call are beside the type of its options. */

export const callOptions: OptionTable<CallOptions> = { timeout: 'value', signal: 'value' };
export const rangeOptions: OptionTable<RangeOptions> = {
  prefix: 'value',
  from: 'value',
  to: 'value',
};

export const rangeAdvice: Readonly<Record<string, string>> = {
  'use "from" for the first key, which is inclusive': 'start begin gte min startKey lower key',
  'use "to" for the end, which is exclusive': 'end stop until lt lte max endKey upper rangeEnd range_end',
  'use "prefix"; patterns are not supported': 'match pattern startsWith keyPrefix glob',
  'select keys with "prefix", or "from" and "to"': 'range keys filter where',
};
export const PREVIEWS = 'plan dryRun dry_run preview simulate';

export function suggestRange(given: unknown): string {
  return `use { prefix: ${typeof given === 'string' ? quote(given) : '...'} }, or { from, to }`;
}

export const readRules: OptionRules<ReadOptions> = {
  options: { ...callOptions, read: 'value', maxAge: 'value' },
};

export const prefixAdvice: Readonly<Record<string, string>> = {
  'select keys with "prefix"': 'from to start end range keys match pattern filter',
};

export const adminCallRules: OptionRules<CallOptions> = {
  options: callOptions,
  advice: adviceByName({ 'this call has no dry run': PREVIEWS }),
  suggest: () => 'omit this argument, or pass several values as one array',
};

export const adminPlanRules: OptionRules<CallOptions & Record<'plan', unknown>> = {
  options: { plan: 'boolean', ...callOptions },
  advice: adviceByName({ 'use plan: true': PREVIEWS }),
  suggest: () => 'use { plan: true } for a dry run, and pass several values as one array',
};
