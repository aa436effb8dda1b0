import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { type Activity, type Context, together } from './context.ts';

const CALLERS = 20;
const Cart = z
  .object({ items: z.array(z.int()) })
  .refine(async ({ items }) => new Set(items).size === items.length);

/** Transactions on one key with an asynchronous schema, followed by a watch and a mirror across an invalid record. */
async function typedViews({ db, random }: Context, signal: AbortSignal): Promise<void> {
  await db.deleteRange({ prefix: 'soak/carts/' });
  const carts = db.json('soak/carts/', { schema: Cart });
  const [shared, broken] = [`shared-${random.below(1e9)}`, `broken-${random.below(1e9)}`];
  using mirror = await carts.mirror({ signal, onInvalid: () => {} });
  const watch = carts.watch({ signal });
  await watch.ready;
  await db.put(`soak/carts/${broken}`, '{"items":[1,1]}');
  await assert.rejects(carts.put(shared, { items: [0.5] }), { code: 'FLOTILLA_INVALID_VALUE', key: shared });
  const stored = db.namespace('soak/carts/');
  await stored.put(shared, '{"items":[],"price":19.90,"id":1234567890123456789}');
  await together(CALLERS, async (caller) =>
    caller % 2 === 0
      ? carts.update(shared, (cart) => ({ items: [...(cart?.items ?? []), caller] }), {
          timeout: 60_000,
          signal,
        })
      : carts.transaction(
          async (tx) => tx.put(shared, { items: [...((await tx.get(shared))?.value.items ?? []), caller] }),
          { timeout: 60_000, signal },
        ),
  );
  assert.match((await stored.get(shared))?.text() ?? '', /"price":19\.90,"id":1234567890123456789}$/);
  const Role = z.object({ role: z.enum(['user', 'admin']).catch('user') });
  await db.put(`soak/roles/${shared}`, '{"role":"owner","since":1}');
  const roles = db.json('soak/roles/', { schema: Role });
  await assert.rejects(
    roles.update(shared, (user) => ({ ...user, role: 'user' as const }), { timeout: 60_000, signal }),
    { code: 'FLOTILLA_INVALID_VALUE' },
  );
  await roles.update(shared, () => ({ role: 'admin' as const }), { timeout: 60_000, signal });
  assert.equal((await db.get(`soak/roles/${shared}`))?.text(), '{"role":"admin","since":1}');
  await db.delete(`soak/roles/${shared}`);
  assert.equal(await carts.count(), 2);
  assert.deepEqual(await Array.fromAsync(carts.keys(), ({ key }) => key), [broken, shared]);
  await using lock = await db.lock(`soak/${shared}`, { ttl: 120_000, signal });
  await carts.transaction(async (tx) => tx.check(lock.check), { timeout: 60_000, signal });
  let [puts, invalid] = [-1, 0];
  for await (const event of watch) {
    if (event.type === 'put' && event.key === shared) assert.equal(event.value.items.length, ++puts);
    if (event.type === 'invalid' && event.key === broken) invalid++;
    if (puts === CALLERS && invalid === 1) break;
  }
  while (mirror.get(shared)?.value.items.length !== CALLERS || mirror.size !== 2)
    await sleep(20, undefined, { signal });
  assert.deepEqual(
    mirror.errors.map(({ key }) => key),
    [broken],
  );
  await carts.put('copy', { ...mirror.get(shared)?.value, items: [] }, { timeout: 60_000, signal });
  assert.equal((await stored.get('copy'))?.text(), '{"items":[]}');
}

export const typedActivities: Readonly<Record<string, Activity>> = { 'typed views': typedViews };
