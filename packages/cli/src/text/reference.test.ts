import { expect, test } from 'vitest';
import { describeCommands } from '../program.ts';
import { referencePage } from './reference.ts';

test('docs/reference/cli.md says what the command line takes', async () => {
  const program = await describeCommands(['store', 'sim']);
  await expect(referencePage(program)).toMatchFileSnapshot('../../../../docs/reference/cli.md');
});
