import { scanRules } from '../calls/ranges.ts';
import { adviceByName, type OptionRules } from '../options/check.ts';
import { callOptions, PREVIEWS, rangeOptions } from '../options/rules.ts';
import type { IncrementBounds, UpdateOptions } from '../options/update.ts';
import { CONDITIONS, suggestWrite, TTL_ADVICE } from '../options/write.ts';
import type { CommitOptions, SettleOptions, Tx, TxPutOptions, TxRange } from './types.ts';

/** The options of transactions, and of the calls inside them. */

export const settleRules: OptionRules<SettleOptions> = {
  options: { requestTtl: 'value', ...callOptions },
  advice: adviceByName({ 'use "requestTtl", in ms': 'ttl', 'settle has no dry run': PREVIEWS }),
};

export const commitRules: OptionRules<CommitOptions> = {
  options: { applyOnce: 'boolean', requestId: 'value', results: 'boolean', ...settleRules.options },
  advice: adviceByName({
    'pass it in the request or inside the transaction': 'checks writes ttl',
    'a transaction has no dry run': PREVIEWS,
    'omit it; a transaction that calls no write is read-only': 'readOnly',
    'to apply a commit at most once, use { applyOnce: true, requestId }':
      'request_id idempotencyKey idempotency_key clientRequestToken',
  }),
};

export const txDeleteAdvice: ReadonlyMap<string, string> = adviceByName({
  'use check() or get()': `${CONDITIONS} previous`,
});

export const txCommitAdvice: ReadonlyMap<string, string> = adviceByName({
  'pass it to begin()': Object.keys(commitRules.options).join(' '),
});

export const txScanRules: OptionRules<TxRange> = {
  ...scanRules,
  options: { ...rangeOptions, limit: 'value', reverse: 'boolean' },
  advice: new Map([
    ...(scanRules.advice ?? []),
    ...adviceByName({ 'use "from" or "to"': 'after gt cursor startAfter' }),
  ]),
};

export const txKeysRules: OptionRules<Parameters<Tx['keys']>[0]> = {
  ...scanRules,
  options: { ...txScanRules.options, after: 'value' },
};

export const txPutRules: OptionRules<TxPutOptions> = {
  options: { ttl: 'value', keepTtl: 'boolean', alignTo: 'value' },
  advice: adviceByName({
    'use check() or get()': `${CONDITIONS} nx xx previous`,
    ...TTL_ADVICE,
  }),
  suggest: suggestWrite,
};

export const txAppendRules: OptionRules<UpdateOptions> = {
  ...txPutRules,
  options: { ttl: 'value', initialTtl: 'value' },
};

export const txIncrementRules: OptionRules<UpdateOptions & IncrementBounds> = {
  options: { ...txAppendRules.options, min: 'value', max: 'value' },
  advice: new Map([
    ...(txPutRules.advice ?? []),
    ...adviceByName({
      'use "min" and "max"': 'minimum maximum limit floor ceiling atLeast atMost gt gte lt lte',
      'use increment(key, by, options)': 'by amount delta value',
    }),
  ]),
  suggest: () => 'use, for example, { min: 0 }',
};
