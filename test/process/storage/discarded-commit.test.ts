import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { afterAll, expect, test } from 'vitest';
import { BLOCK_BYTES } from '../../../packages/storage/src/wal/frame.ts';
import { segmentName, segmentNumbers } from '../../../packages/storage/src/wal/segment.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { health } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Corrupts a value in the log and removes the later frames, as if the store had crashed before it wrote them. */
function corruptLastCommit(wal: string, value: string): void {
  const paths = segmentNumbers(wal).map((number) => join(wal, segmentName(number)));
  const path = must(
    paths.find((each) => readFileSync(each).includes(value)),
    'the segment of the value',
  );
  const bytes = readFileSync(path);
  const at = bytes.indexOf(value);
  bytes.fill(0, at, at + 1).fill(0, Math.ceil(at / BLOCK_BYTES) * BLOCK_BYTES);
  writeFileSync(path, bytes);
}

test('a single replica reports a discarded commit across restarts, until its copy is moved away', async () => {
  const cluster = await Cluster.bootstrap({ stores: 1, shards: 1 });
  const { data, address } = cluster.store('s1');
  const metrics = async (): Promise<string> => (await fetch(`http://${address}/metrics`)).text();
  await cluster.json(['join', '1', '--stores', 's1', '--wait']);
  // A flush must not save the write, so the state is put back as it was before.
  await cluster.terminate('s1');
  cpSync(join(data, 'state'), join(cluster.directory, 'state'), { recursive: true });
  await cluster.revive('s1');
  await cluster.json(['put', 'orders/7', 'acknowledged']);
  await cluster.kill('s1');
  rmSync(join(data, 'state'), { recursive: true });
  renameSync(join(cluster.directory, 'state'), join(data, 'state'));
  corruptLastCommit(join(data, 'wal'), 'acknowledged');

  await cluster.revive('s1');
  await cluster.terminate('s1');
  await cluster.revive('s1');
  expect(await cluster.run(['doctor'])).toMatchObject({
    code: 2,
    out: expect.stringContaining(`flotilla inspect discarded ${data} --keys`),
  });
  expect(await metrics()).toContain('flotilla_findings{kind="commit-discarded"} 1');
  const inspect = async (...flags: string[]) => (await call(['inspect', 'discarded', data, ...flags])).out;
  expect(await inspect('--keys')).toMatch(/group 1: the checksum does not match.*put orders\/7/s);
  expect(JSON.parse(await inspect('--json'))).toMatchObject({ batches: [{ gid: 1, isCorrupt: true }] });
  expect((await inspect()) + (await inspect('--json'))).not.toContain('orders');

  renameSync(join(data, 'discarded'), join(cluster.directory, 'checked'));
  await health(cluster, 'Healthy');
});
