import { expect, test } from 'vitest';
import { patched } from './patch.ts';

const patch = { file: 'a.ts', find: 'x > 1', replace: 'true' };

test('a patch replaces its single match', () => {
  expect(patched('if (x > 1) go();', patch)).toBe('if (true) go();');
});

test('a patch with no match or several matches throws', () => {
  expect(() => patched('if (x >= 1) go();', patch)).toThrow(
    'a patch of a.ts matches 0 places instead of one',
  );
  expect(() => patched('x > 1 && x > 1', patch)).toThrow('matches 2 places');
});

test('the replacement is inserted literally, including dollar signs', () => {
  expect(patched('a x > 1 b', { ...patch, replace: '$& $1' })).toBe('a $& $1 b');
});

test.each([
  ['line breaks', 'f(a,\n  b);', 'f(a, b)', 'X;'],
  ['comments', 'f(a, /* one */ // two\n b);', 'f(a, // three\n b)', 'X;'],
  ['a trailing comma in the source', 'f(\n  [a,],\n);', 'f([a])', 'X;'],
  ['a trailing comma in the patch', 'f(a);', 'f(\n  a,\n)', 'X;'],
  ['a comma after the last item', 'f({ a: 1 });', 'a: 1,', 'f({ X });'],
  ['code in comments and strings', "g('//go()'); go(); // go()", 'go()', "g('//go()'); X; // go()"],
])('a patch ignores %s', (_what, text, find, expected) => {
  expect(patched(text, { ...patch, find, replace: 'X' })).toBe(expected);
});

test.each([
  ['max > 10', 'x > 1'],
  ["f('a  b')", "f('a b')"],
  ['f(a, -b)', 'f(a - b)'],
  ['f(); // why', '// why'],
])('%s does not match %s', (text, find) => {
  expect(() => patched(text, { ...patch, find })).toThrow('matches 0 places');
});
