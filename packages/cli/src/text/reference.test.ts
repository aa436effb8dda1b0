import { expect, test } from 'vitest';
import { describeCommands } from '../program.ts';
import { referencePage } from './reference.ts';

test('docs/reference/cli.md matches the help text', async () => {
  const program = await describeCommands(['store', 'sim']);
  await expect(referencePage(program)).toMatchFileSnapshot('../../../../docs/reference/cli.md');
});
