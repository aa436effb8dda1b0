import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type Context, together } from './context.ts';
import { STORES } from './deployment.ts';

const CALLERS = 100;
/** The user's calls wait for each other. A busy machine needs more than the default timeout for 100 counts of all shards. */
const PATIENT = { timeout: 120_000 };
const PREFIX = 'soak/greedy/';

/** A user writes and scans as fast as it can while it holds a lock, and then gets a rate limit. */
export async function greedyUser({ db, deployment }: Context): Promise<void> {
  const token = randomBytes(16).toString('hex');
  const name = `greedy-${randomBytes(4).toString('hex')}`;
  await db.admin.auth.addUser(name, { tokens: [token] });
  const endpoints = STORES.map((id) => deployment.addressOf(id));
  await using greedy = await deployment.clientModule.connect({ endpoints, token });
  const lock = await greedy.lock(name, { ttl: 5_000 });
  let isStopped = false;
  const load = together(CALLERS, async (caller) => {
    while (!isStopped) {
      await greedy.put(`${PREFIX}${caller}`, randomBytes(caller % 10 === 0 ? 50_000 : 100), PATIENT);
      await greedy.get(`${PREFIX}{${name}}`, PATIENT);
      await greedy.count({ prefix: PREFIX, ...PATIENT });
    }
  });
  const light = async (): Promise<void> => {
    for (let round = 0; !(await deployment.flotilla('top')).includes(name); round++) {
      assert(round < 50, 'top does not show the greedy user');
      await db.put('soak/light', `${round}`);
      assert.equal((await db.get('soak/light'))?.text(), `${round}`);
    }
    for (let round = 0; !(await deployment.flotilla('top', '--tags')).includes(`{${name}}`); round++)
      assert(round < 50, 'top --tags does not show the tag of the greedy user');
  };
  await Promise.all([
    load,
    light().finally(() => {
      isStopped = true;
    }),
  ]);
  const { total, disk } = JSON.parse(await deployment.flotilla('du', PREFIX, '--json'));
  assert.equal(total.keys, CALLERS);
  assert(total.bytes > (CALLERS / 10) * 50_000 && disk.parts.log > 0, 'du does not show the bytes');
  await deployment.flotilla('user', 'limit', name, '--bytes', '1KiB');
  await assert.rejects(async () => {
    for (let call = 0; call < 1_000; call++) await greedy.get(`${PREFIX}0`);
  }, /exceeds its rate limit of 1024 bytes per second/);
  lock.signal.throwIfAborted();
  await lock.release();
  await db.admin.auth.removeUser(name);
}
