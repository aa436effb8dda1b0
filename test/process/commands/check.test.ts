import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { call } from '../../support/process/in-process.ts';
import { flotilla, type Result, root } from '../../support/process/running.ts';

// Output and exit codes of `flotilla check`.

const write = {
  client: 'a',
  call: 'put',
  key: 'k',
  value: '1',
  invoked: 1,
  responded: 2,
  outcome: 'ok',
  version: 3,
};
const read = { client: 'b', call: 'get', key: 'k', invoked: 3, responded: 4, outcome: 'ok' };

function check(lines: readonly unknown[], ...more: readonly string[]): Promise<Result> {
  const input = lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line))).join('\n');
  return call(['check', '-', ...more], { input });
}

test('a linearizable history exits 0', async () => {
  const good = [write, { ...read, result: '1', version: 3 }];
  expect(await check(good)).toMatchObject({ code: 0, out: '2 operations: linearizable', err: '' });
  expect(JSON.parse((await check(good, '--json')).out)).toEqual({ operations: 2, ok: true });
});

test('a non-linearizable history exits 1 and prints the offending operations', async () => {
  const other = { ...write, client: 'x', key: 'other' };
  const bad = [other, write, { ...read, result: null }];
  const { code, out, err } = await check(bad);
  expect({ code, err }).toEqual({ code: 1, err: '' });
  expect(out.split('\n')).toEqual([
    'linearizability: key k: no order of the operations explains "b [0.0030 s, 0.0040 s] get on k: absent"',
    '  at the last moment with no answer outstanding the key may have been:',
    '    "1" with version 3, by a [0.0010 s, 0.0020 s] put "1" on k: ok, version 3',
    '  then:',
    '    b [0.0030 s, 0.0040 s] get on k: absent',
    '  just before the inconsistent response, the key may have been:',
    '    "1" with version 3, by a [0.0010 s, 0.0020 s] put "1" on k: ok, version 3',
  ]);
  const json = await check(bad, '--json');
  expect(json.code).toBe(1);
  expect(JSON.parse(json.out)).toMatchObject({ operations: 3, ok: false, checker: 'linearizability' });
});

test('malformed input exits 1 with the line number and no verdict', async () => {
  const { code, out, err } = await check([write, '', { ...read, result: 7 }]);
  expect({ code, out }).toEqual({ code: 1, out: '' });
  expect(err).toBe('error: standard input, line 3: result: a string is required, got 7');
  const missing = await flotilla(['check', 'no-such-file.jsonl']);
  const why = 'error: cannot use no-such-file.jsonl: no such file or directory (ENOENT). Check the path';
  expect(missing).toMatchObject({ code: 1, out: '', err: why });
});

test('an empty history is rejected', async () => {
  const err = 'error: standard input: the history has no operations to check';
  expect(await check([])).toMatchObject({ code: 1, out: '', err });
  expect(await check(['', ' '])).toMatchObject({ code: 1, out: '', err });
});

/** The lines of each code block in the guide. */
function blocksOfGuide(): string[][] {
  const text = readFileSync(join(root, 'docs', 'reference', 'histories.md'), 'utf8');
  return [...text.matchAll(/```\w+\n(.+?)\n```/gs)].map(([, block = '']) => block.split('\n'));
}

test('the example history in the documentation is valid', async () => {
  const [lines = []] = blocksOfGuide();
  expect(await check(lines)).toMatchObject({ code: 0, out: '6 operations: linearizable', err: '' });
});

test('the transactions in the documentation give the documented cycle', async () => {
  const [, lines = [], verdict = []] = blocksOfGuide();
  expect(await check(lines)).toMatchObject({ code: 1, out: verdict.join('\n'), err: '' });
  const json = JSON.parse((await check(lines, '--json')).out);
  expect(json).toMatchObject({ operations: 4, ok: false, checker: 'serializability' });
  const serial = lines.map((line) => line.replace('"key":"y","result":[]', '"key":"y","result":["a1"]'));
  expect(await check(serial)).toMatchObject({
    code: 0,
    out: '4 transactions: strictly serializable',
    err: '',
  });
  expect(await check([...serial, '', lines[0]])).toMatchObject({
    code: 1,
    out: '',
    err: expect.stringContaining(
      'standard input, line 6: steps[1].value: line 1 already appends "a1" to "y"',
    ),
  });
});
