import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../lmdb/test-harness.ts';

const setup = `
import fs, { closeSync, openSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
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
`;

/** Runs the program after `setup` with a low limit, and returns its `report`. */
async function reportOf(program: string): Promise<unknown> {
  const directory = temporaryDirectory();
  onTestFinished(() => directory.remove());
  const text = `${setup}${program} console.log(JSON.stringify(report)); process.exit();`;
  const node = [process.execPath, '--conditions=flotilla-source', '--input-type=module', '-e', text];
  const args = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', ...node, join(directory.path, 'wal')];
  return JSON.parse((await promisify(execFile)('sh', args)).stdout);
}

test('at the descriptor limit the log is read and switches segments, and later commits wait', async () => {
  const report = await reportOf(`
exhaust();
await append(8);
// Other threads take the next three descriptors that become free.
let taken = 0;
fs.closeSync = new Proxy(fs.closeSync, {
  apply(close, _, [fd]) {
    close(fd);
    if (taken++ < 3) exhaust();
  },
});
syncBuiltinESMExports();
report.readAtLimit = allEntries(store, group).length;
setTimeout(() => held.splice(0).forEach((fd) => closeSync(fd)), 500);
await append(60);
report.fault = store.fileFault()?.message;
await store.close();
const again = await openLog(path);
report.readAfterRestart = allEntries(again, group).length;
await again.close();
`);
  expect(report).toEqual({ readAtLimit: 9, readAfterRestart: 69 });
});

test('a segment is recycled although its first preparation found no descriptor', async () => {
  const report = await reportOf(`
const { SegmentFiles } = await import('${import.meta.resolve('./segment-files.ts')}');
const other = path + '-other';
const files = new SegmentFiles(other, { hasher: { hash: () => 0 }, incarnation: 'aa01', segmentBytes: 8192, mayGrow: () => true });
await store.close();
await files.createLog(0);
files.release(1);
exhaust();
report.failure = await files.prepare(2, () => false).catch(({ code }) => code);
held.forEach((fd) => closeSync(fd));
await files.prepare(2, () => false);
report.files = fs.readdirSync(other);
`);
  expect(report).toEqual({ failure: 'EMFILE', files: ['0000000002.wal'] });
});
