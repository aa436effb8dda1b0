import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Fleet } from './harness/fleet.ts';
import { removeDirectories } from './harness/resources.ts';
import { health, until } from './harness/waits.ts';

const NUMBERS = Array.from({ length: 2_000 }, (_, at) => String(at).padStart(4, '0'));
let fleet: Fleet;

beforeAll(async () => {
  fleet = await Fleet.bootstrap({ stores: 3, shards: 4 });
  expect((await fleet.run(['join', '1', '--stores', 's1,s2,s3'])).code).toBe(0);
  const db = await connect({ endpoints: fleet.endpoints });
  await Promise.all(NUMBERS.map((number) => db.put(`key-${number}`, `value-${number}`)));
  await db.close();
});

afterAll(async () => {
  await fleet.end();
  removeDirectories();
});

/** Flips one bit in each occurrence of the text, because free pages may hold old copies. */
function flipBit(store: string, text: string): void {
  const path = join(fleet.data(store), 'state', 'data.mdb');
  const bytes = readFileSync(path);
  expect(bytes.includes(text)).toBe(true);
  for (let at = bytes.indexOf(text); at !== -1; at = bytes.indexOf(text, at))
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(path, bytes);
}

test.each(['value-0500', 'key-1500'])(
  'verify finds a flipped bit in %s, and the replica is rebuilt',
  async (text) => {
    expect((await fleet.run(['verify'])).out).toMatch(/^Verified: 6 of 6 replicas passed/);
    await fleet.stop('s3');
    const incomplete = await fleet.run(['verify']);
    expect(incomplete.code).toBe(3);
    expect(incomplete.out).toMatch(/^Incomplete: 4 of 6 .*\n {2}s3: unchecked: /);

    flipBit('s3', text);
    await fleet.revive('s3');
    await health(fleet, 'Healthy');
    const failed = await fleet.run(['verify', '--json']);
    expect(failed.code).toBe(2);
    expect(JSON.parse(failed.out)).toMatchObject({
      result: 'failed',
      problems: [{ store: 's3', gid: 1, kind: 'corrupt' }],
    });

    await until('verify to exit 0', async () => (await fleet.run(['verify'])).code === 0 || undefined);
    await health(fleet, 'Healthy');
    const db = await connect({ endpoints: fleet.endpoints });
    await db.admin.transferLeader(1, 's3');
    const records = await Promise.all(NUMBERS.map((number) => db.get(`key-${number}`)));
    await db.close();
    expect(records.map((record) => record?.text())).toEqual(NUMBERS.map((number) => `value-${number}`));
  },
);

test('verify checks a single group and rejects an unknown one', async () => {
  expect((await fleet.run(['verify', '--group', '0'])).out).toMatch(/^Verified: 3 of 3/);
  expect(await fleet.run(['verify', '--group', '9'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('there is no group 9'),
  });
});
