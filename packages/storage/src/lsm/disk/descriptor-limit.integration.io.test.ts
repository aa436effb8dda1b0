import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../lmdb/test-harness.ts';

const TABLES = 100;

const program = `
import { closeSync, openSync } from 'node:fs';
import { openState } from '${import.meta.resolve('../../lmdb/test-harness.ts')}';

const store = await openState(process.argv[1], { tuning: { tableBytes: 64 } });
for (let at = 0; at < ${TABLES}; at++) store.put(Uint8Array.of(at), new Uint8Array(64));
await new Promise((resolve) => store.commit(resolve, 'soon'));
const report = { tables: store.stats().tables, records: 0 };
const held = [];
const exhaust = () => { try { while (process.argv[2] === 'true') held.push(openSync('/dev/null', 'r')); } catch {} };
exhaust();
store.snapshot().scan(new Uint8Array(), undefined, () => (exhaust(), ++report.records > 0));
for (const fd of held) closeSync(fd);
await store.close();
console.log(JSON.stringify(report));
`;

test.each([
  ['more tables than it may open files', false],
  ['tables without a free descriptor', true],
])('a store reads %s', async (_, isExhausted) => {
  const directory = temporaryDirectory();
  onTestFinished(() => directory.remove());
  const node = [process.execPath, '--conditions=flotilla-source', '--input-type=module', '-e', program];
  const args = ['-c', `ulimit -n ${TABLES} && exec "$@"`, 'sh', ...node, directory.path, `${isExhausted}`];
  const { stdout } = await promisify(execFile)('sh', args);
  expect(JSON.parse(stdout)).toEqual({ tables: TABLES, records: TABLES });
});
