import { scanRules } from '../calls/ranges.ts';
import { adviceByName, type OptionRules } from '../options/check.ts';
import { callOptions, PREVIEWS, rangeOptions } from '../options/rules.ts';
import type { IncrementBounds, UpdateOptions } from '../options/update.ts';
import { CONDITIONS, suggestWrite } from '../options/write.ts';
import type { CommitOptions, SettleOptions, Tx, TxPutOptions, TxRange } from './types.ts';

/** The options of transactions, and of the calls inside them. */

export const settleRules: OptionRules<SettleOptions> = {
  options: { requestTtl: 'essential', ...callOptions },
  harmful: adviceByName({ 'use "requestTtl", in ms': 'ttl', 'settle has no dry run': PREVIEWS }),
};

/** Programs pass their request context as options. Its `requestId` identifies a trace, which can have many commits. */
export const transactionRules: OptionRules<Omit<CommitOptions, 'requestId' | 'requestTtl'>> = {
  options: { applyOnce: 'essential boolean', results: 'value', ...callOptions },
  harmful: adviceByName({
    'pass it in the request or inside the transaction': 'checks writes ttl',
    'a transaction has no dry run': PREVIEWS,
  }),
  hints: adviceByName({
    'to apply a commit at most once, use { applyOnce: true, requestId }':
      'requestId request_id requestTtl idempotencyKey idempotency_key clientRequestToken',
  }),
};

export const applyOnceRules: OptionRules<CommitOptions> = {
  ...transactionRules,
  options: {
    requestId: 'essential',
    requestTtl: 'essential',
    ...transactionRules.options,
    applyOnce: 'boolean',
  },
};

export const txScanRules: OptionRules<TxRange> = {
  ...scanRules,
  options: { ...rangeOptions, limit: 'essential', reverse: 'essential boolean' },
  harmful: new Map([
    ...(scanRules.harmful ?? []),
    ...adviceByName({ 'use "from" or "to"': 'after gt cursor startAfter' }),
  ]),
};

export const txKeysRules: OptionRules<Parameters<Tx['keys']>[0]> = {
  ...scanRules,
  options: { ...txScanRules.options, after: 'essential' },
};

export const txPutRules: OptionRules<TxPutOptions> = {
  options: { ttl: 'essential', keepTtl: 'essential boolean', alignTo: 'value' },
  harmful: adviceByName({
    'use check() or get()': `${CONDITIONS} nx xx previous`,
    'use "ttl", in ms': 'ex px expire expires expiresIn expiresAt lease',
  }),
  suggest: suggestWrite,
};

export const txAppendRules: OptionRules<UpdateOptions> = {
  ...txPutRules,
  options: { ttl: 'essential', initialTtl: 'essential' },
};

export const txIncrementRules: OptionRules<UpdateOptions & IncrementBounds> = {
  options: { ...txAppendRules.options, min: 'essential', max: 'essential' },
  harmful: new Map([
    ...(txPutRules.harmful ?? []),
    ...adviceByName({
      'use "min" and "max"': 'minimum maximum limit floor ceiling atLeast atMost gt gte lt lte',
      'use increment(key, by, options)': 'by amount delta value',
    }),
  ]),
  suggest: () => 'use, for example, { min: 0 }',
};
