import { expect, test } from 'vitest';
import { checkFolderCycles } from './folder-cycles.ts';
import { sourceFile } from './syntax.ts';

function violatorsWith(last: string): readonly string[] {
  return checkFolderCycles([
    sourceFile('src/main.ts', "import './a/one.ts';"),
    sourceFile('src/version.ts', ''),
    sourceFile('src/a/one.ts', "import '../b/inner/one.ts';"),
    sourceFile('src/a/two.ts', ''),
    sourceFile('src/b/inner/one.ts', ''),
    sourceFile('src/b/two.ts', last),
  ]).map(({ file }) => file);
}

test.each(["import '../a/two.ts';", "import type { A } from '../a/two.ts';"])('%s closes a cycle', (text) => {
  expect(violatorsWith(text)).toEqual(['src/a/one.ts', 'src/b/two.ts']);
});

test('a cycle can pass through a file beside the folders', () => {
  expect(violatorsWith("import '../main.ts';")).toEqual(['src/main.ts', 'src/a/one.ts', 'src/b/two.ts']);
});

test.each(["import '../version.ts';", "import './inner/one.ts';"])('%s closes no cycle', (text) => {
  expect(violatorsWith(text)).toEqual([]);
});
