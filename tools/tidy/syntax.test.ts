import { expect, test } from 'vitest';
import { sourceFile } from './syntax.ts';

function specifiers(text: string): readonly string[] {
  return sourceFile('a.ts', text).imports.map(({ line, specifier }) => `${line} ${specifier}`);
}

test('a syntax error names its file', () => {
  expect(() => sourceFile('a.ts', 'const = 1;')).toThrow(/^a\.ts: /);
});

test('every form of import and re-export is found with its line', () => {
  const text = [
    "import { a } from './a.ts';",
    "import type {\n  B,\n} from 'b';",
    "import 'side-effect';",
    "export { c } from './c.ts';",
    "export * as d from 'd';",
    "const e = await import('e');",
    'import f from "f";',
  ].join('\n');
  expect(specifiers(text)).toEqual(['1 ./a.ts', '4 b', '5 side-effect', '6 ./c.ts', '7 d', '8 e', '9 f']);
});

test('imports in comments and strings are ignored', () => {
  expect(specifiers("// import { a } from 'a';\nconst text = `\nimport { b } from 'b';\n`;")).toEqual([]);
});
