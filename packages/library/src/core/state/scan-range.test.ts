import { expect, test } from 'vitest';
import { checkRange } from './scan-range.ts';

test.each(['type', 'env', 'endpoint', 'startedAt', 'preferences'])(
  'a range may have the property %s',
  (name) => {
    expect(() => checkRange({ [name]: 'x', limit: 2 })).not.toThrow();
  },
);

test.each(['perfix', 'Prefix', 'End', 'strat', 'startKey', 'starts_with', 'reversed', 'match'])(
  'the option %s is refused',
  (name) => {
    expect(() => checkRange({ [name]: 'x' })).toThrow(`has no option ${name}`);
  },
);
