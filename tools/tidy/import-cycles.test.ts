import { expect, test } from 'vitest';
import { checkCycles } from './import-cycles.ts';
import { sourceFile } from './source-rules.ts';

function cyclesWith(last: string): readonly string[] {
  return checkCycles([
    sourceFile('a.ts', "import './b.ts'; import './c.ts';"),
    sourceFile('b.ts', "import './c.ts';"),
    sourceFile('c.ts', last),
  ]).map(({ rule }) => rule);
}

test.each(["import { b } from './b.ts';", "export * from './b.ts';", "const load = () => import('./b.ts');"])(
  '%s closes a cycle',
  (text) => {
    expect(cyclesWith(text)).toEqual(['an import cycle: b.ts > c.ts > b.ts']);
  },
);

test.each([
  "import type { B } from './b.ts';",
  "export type { B } from './b.ts';",
  "type B = import('./b.ts').B;",
])('%s does not close a cycle', (text) => {
  expect(cyclesWith(text)).toEqual([]);
});
