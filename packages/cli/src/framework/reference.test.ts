import { expect, test } from 'vitest';
import { commands } from '../program.ts';
import { commandTree } from './command-tree.ts';
import { referencePage } from './reference.ts';

test('docs/reference/cli.md matches the help text', async () => {
  const tree = await commandTree(commands, ['help', 'store', 'sim']);
  await expect(referencePage(tree)).toMatchFileSnapshot('../../../../docs/reference/cli.md');
});
