import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import Keyv from 'keyv';
import type { Context } from './context.ts';

type Adapters = typeof import('@flotilla/client/keyv') & typeof import('@flotilla/client/level');

const ENTRIES = 300;
const DUMP = 'adapters.jsonl';

/** Copies a Level database into a Keyv cache of the same name, and clears one after the other. Then stores a large value in each. */
export async function keyvAndLevel({ db, deployment, random }: Context): Promise<void> {
  const module = deployment.pathOf('adapters.mjs');
  writeFileSync(module, "export * from 'flotilla/keyv'; export * from 'flotilla/level';");
  const adapters: Adapters = await import(pathToFileURL(module).href);
  const prefix = `soak/adapters/${random.below(1e9)}/`;
  const view = db.namespace(prefix);
  await using level = new adapters.FlotillaLevel(view, 'items');
  const cache = new Keyv({
    store: new adapters.KeyvFlotilla(Promise.resolve(view)),
    namespace: 'items',
    ttl: 3_600_000,
  });

  const keys = Array.from({ length: ENTRIES }, (_, at) => at.toString(16).padStart(4, '0'));
  await level.batch(keys.map((key) => ({ type: 'put', key, value: key })));
  const entries = await level.iterator().all();
  assert.deepEqual(
    entries,
    keys.map((key) => [key, key]),
  );
  await cache.setMany(entries.map(([key, value]) => ({ key, value })));
  await level.clear();
  assert.deepEqual(await Array.fromAsync(cache.iterator()), entries);
  await cache.clear();
  assert.equal(await view.count(), 0);

  const [longKey, large] = ['key'.repeat(500), keys.join().repeat(800)];
  const calls = [level.put('key', large), level.get('key'), level.del('key'), level.get('key')];
  const [, before, , after] = await Promise.all(calls);
  assert.ok(before === large && after === undefined, 'calls on one key took effect out of order');
  await cache.set(longKey, large);
  assert.ok((await cache.get(longKey)) === large, 'a large value with a long key has changed');
  await Promise.all([level.clear(), cache.clear()]);
  assert.equal(await view.count(), 0);

  // The parts are loaded before their key, and `clear` runs a collection in between.
  await level.put('key', large);
  const [reference = '', ...parts] = (await deployment.flotilla('dump', prefix)).split('\n');
  for (const lines of [parts, [reference]]) {
    await level.clear();
    writeFileSync(deployment.pathOf(DUMP), lines.join('\n'));
    await deployment.flotilla('load', DUMP, '--allow-partial', '--keep-request-ids');
  }
  assert.ok((await level.get('key')) === large, 'a loaded large value has changed');
  await db.deleteRange({ prefix });
}
