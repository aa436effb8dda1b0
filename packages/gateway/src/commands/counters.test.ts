import { expect, test } from 'vitest';
import { WorkingSet } from '../execution/working-set.ts';
import type { KeyCommand } from './command.ts';
import { counterCommands } from './counters.ts';

test.each([
  ['0.1', '0.2', '0.3'],
  ['5.0e3', '2.0e2', '5200'],
  ['1', '-1.5', '-0.5'],
  ['0', '-4e-18', '0'],
  ['0', '6e-18', '0.00000000000000001'],
  ['9007199254740992', '1', '9007199254740993'],
])('INCRBYFLOAT adds %s and %s', (value, amount, sum) => {
  const data = new WorkingSet();
  data.set('key', value);
  expect((counterCommands.incrbyfloat as KeyCommand).apply(data, ['key', amount, ''])).toBe(sum);
});
