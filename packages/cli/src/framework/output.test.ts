import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { Output } from './output.ts';

const STORED = 'a\u001b[2J\u009b\r\tb\r\n';

async function printed(isTTY: boolean): Promise<string[]> {
  const stream = () => Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY });
  const [stdout, stderr] = [stream(), stream()];
  const output = new Output({ json: false, stdout, stderr });
  await output.write(Buffer.from(STORED));
  await output.value('\u009b');
  await output.writeRaw(STORED);
  await output.flush();
  output.note(STORED);
  return [stdout.read(), stderr.read()];
}

test('a terminal receives control characters as escapes, and a pipe unchanged', async () => {
  const escaped = 'a\\u001b[2J\\u009b\\u000d\tb\r\n';
  expect(await printed(true)).toEqual([`${escaped}"\\u009b"\n${STORED}`, `${escaped}\n`]);
  expect(await printed(false)).toEqual([`${STORED}"\u009b"\n${STORED}`, `${STORED}\n`]);
});
