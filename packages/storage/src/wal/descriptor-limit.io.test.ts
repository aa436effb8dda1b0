import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../lmdb/test-harness.ts';

const program = `
import { closeSync, openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { allEntries, commit, entriesOf, openLog, replicaOf } from '${import.meta.resolve('./test-harness.ts')}';

const path = process.argv[1];
const group = { gid: 1, incarnation: 1 };
const store = await openLog(path, { segmentBytes: 16 * 4096, cacheBytesMax: 0 });
await commit(store, { group, replica: replicaOf(group) }, { group, entries: entriesOf(1, 1) });
await sleep(500);

const held = [];
const exhaust = () => { try { for (;;) held.push(openSync('/dev/null', 'r')); } catch {} };
const report = {};
let last = 1;
const append = async (count) => {
  for (let done = 0; done < count; done++) {
    await commit(store, { group, entries: entriesOf(++last, last) });
    if (held.length > 0) exhaust();
  }
};
exhaust();
await append(8);
report.readAtLimit = allEntries(store, group).length;
setTimeout(() => held.splice(0).forEach((fd) => closeSync(fd)), 500);
await append(60);
report.fault = store.fileFault()?.message;
await store.close();
const again = await openLog(path);
report.readAfterRestart = allEntries(again, group).length;
await again.close();
console.log(JSON.stringify(report));
process.exit();
`;

test('at the descriptor limit the log is read and switches segments, and later commits wait', async () => {
  const directory = temporaryDirectory();
  onTestFinished(() => directory.remove());
  const node = [process.execPath, '--conditions=flotilla-source', '--input-type=module', '-e', program];
  const args = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', ...node, join(directory.path, 'wal')];
  const { stdout } = await promisify(execFile)('sh', args);
  expect(JSON.parse(stdout)).toEqual({ readAtLimit: 9, readAfterRestart: 69 });
});
