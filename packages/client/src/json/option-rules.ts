import { adviceByName, type OptionRules } from '../options/check.ts';
import { callOptions, PREVIEWS } from '../options/rules.ts';
import { CONDITIONS, TTL_ADVICE } from '../options/write.ts';
import { txIncrementRules } from '../transactions/option-rules.ts';
import type { JsonIncrementOptions, JsonOptions, JsonUpdateOptions } from './types.ts';

/** The options of typed views. */

export const jsonRules: OptionRules<JsonOptions<unknown>> = {
  options: { schema: 'value' },
  advice: adviceByName({
    'use "schema" with a Standard Schema validator': 'validate validator parse parser type codec',
    'pass it to each write': 'ttl',
  }),
  suggest: () => 'use json(prefix, { schema })',
};

export const updateRules: OptionRules<JsonUpdateOptions> = {
  options: { ttl: 'value', ...callOptions },
  advice: adviceByName({
    'use transaction()': `${CONDITIONS} previous initialTtl applyOnce ${PREVIEWS}`,
    ...TTL_ADVICE,
  }),
  suggest: () => 'use, for example, { ttl: 5000 }',
};

export const viewIncrementRules: OptionRules<JsonIncrementOptions> = {
  ...txIncrementRules,
  options: { ...txIncrementRules.options, ...callOptions },
  advice: new Map([
    ...(txIncrementRules.advice ?? []),
    ...adviceByName({ 'use transaction()': `${CONDITIONS} nx xx previous applyOnce ${PREVIEWS}` }),
  ]),
};
