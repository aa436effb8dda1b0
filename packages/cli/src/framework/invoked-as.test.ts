import { expect, test } from 'vitest';
import { invokedAs } from './invoked-as.ts';

test.each([
  [undefined, undefined, 'flotilla'],
  ['npx', 'flotilla', 'npx flotilla'],
  ['npx', '"flotilla"', 'npx flotilla'],
  ['npx', "'flotilla'", 'npx flotilla'],
  ['npx', 'vitest', 'flotilla'],
  ['start', 'flotilla dev', 'flotilla'],
  ['start', 'exec node tools/bootstrap.mjs packages/cli/src/main.ts dev', 'npm run -s flotilla --'],
])('the npm event %s with the script %s gives "%s"', (event, script, expected) => {
  expect(invokedAs({ npm_lifecycle_event: event, npm_lifecycle_script: script })).toBe(expected);
});
