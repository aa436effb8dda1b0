import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { DESCRIPTOR_ADVICE } from './descriptor-shortage.ts';

const PENDING = 'a log commit has been pending for 20000 ms';
const DELETED = 'data.mdb was deleted';

const program = `
import { openSync, writeSync } from 'node:fs';
import { withDescriptorAdvice } from '${import.meta.resolve('./descriptor-shortage.ts')}';

const before = withDescriptorAdvice('${PENDING}');
try { for (;;) openSync('/dev/null', 'r'); } catch {}
writeSync(1, JSON.stringify([before, withDescriptorAdvice('${PENDING}'), withDescriptorAdvice('${DELETED}')]));
`;

test('names the descriptor limit only for a commit that is pending during a shortage', async () => {
  const args = [
    '-c',
    'ulimit -n 64 && exec "$@"',
    'sh',
    process.execPath,
    '--input-type=module',
    '-e',
    program,
  ];
  const { stdout } = await promisify(execFile)('sh', args);
  expect(JSON.parse(stdout)).toEqual([PENDING, `${PENDING}. ${DESCRIPTOR_ADVICE}`, DELETED]);
});
