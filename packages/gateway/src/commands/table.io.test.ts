import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { commands } from './table.ts';

test('the reference lists exactly the supported commands, and those that MULTI refuses', () => {
  const page = readFileSync(new URL('../../../../docs/reference/redis-commands.md', import.meta.url), 'utf8');
  const documented = [...page.matchAll(/^\| (`.*?) +\|(.*)\|$/gm)].flatMap(
    ([, names = '', differences = '']) =>
      names.split(', ').map((name) => `${name} ${differences.includes('Not in `MULTI`')}`),
  );
  const actual = Array.from(
    commands,
    ([name, command]) =>
      `\`${name.toUpperCase().replace('|', ' ')}\` ${'run' in command && command.inMulti === undefined}`,
  );
  expect(documented.sort()).toEqual(actual.sort());
});
