// Runs applications of third-party packages on one backend, and prints what they observe as JSON.
//
//   node scenes.mjs flotilla ADDRESS
//   node scenes.mjs control REDIS_ADDRESS
import KeyvRedis from '@keyv/redis';
import { createCache } from 'cache-manager';
import { ClassicLevel } from 'classic-level';
import Keyv from 'keyv';
import { SearchIndex } from 'search-index';
import { keyEncoding, LeveldbPersistence } from 'y-leveldb';
import * as Y from 'yjs';

const [backend, address] = process.argv.slice(2);
const numbers = (length) => Array.from({ length }, (_, at) => at);

async function flotilla() {
  const { connect } = await import('@flotilla/client');
  const { KeyvFlotilla } = await import('@flotilla/client/keyv');
  const { FlotillaLevel } = await import('@flotilla/client/level');
  const db = connect({ endpoints: address, timeout: 120_000 });
  const levelWith = (more) =>
    class extends FlotillaLevel {
      constructor(name, options) {
        super(db, name, { ...options, ...more });
      }
    };
  return { store: new KeyvFlotilla(db), levelWith, close: async () => (await db).close() };
}

function control() {
  const store = new KeyvRedis(`redis://${address}`);
  return { store, levelWith: () => ClassicLevel, close: () => store.disconnect() };
}

async function cacheManager(store) {
  const remote = new Keyv({ store });
  const tiers = createCache({ stores: [new Keyv(), remote], nonBlocking: true });
  let returned = 0;
  for (const key of numbers(20).map(String)) {
    await remote.set(key, 'old');
    await tiers.del(key);
    if ((await tiers.wrap(key, async () => 'new')) === 'old') returned++;
  }
  const cache = createCache({ stores: [remote] });
  const [page, url] = ['größe'.repeat(400_000), '/path'.repeat(500)];
  await cache.set('page', 'old');
  await cache.set('page', page, 3_600_000);
  await cache.set(url, 'found');
  const [cachedPage, longKey] = await cache.mget(['page', url]);
  return { returned, hasPage: cachedPage === page, longKey };
}

async function yLeveldb(Level) {
  const doc = new Y.Doc();
  const updates = [];
  doc.on('update', (update) => updates.push(update));
  for (const at of numbers(10_100)) doc.getText().insert(at, 'a');
  // These are the records that `storeUpdate` would write one at a time.
  const writes = updates
    .splice(0)
    .map((value, at) => ({ type: 'put', key: ['v1', 'notes', 'update', at], value }));
  const level = new Level('documents', { keyEncoding, valueEncoding: 'view' });
  while (writes.length > 0) await level.batch(writes.splice(0, 2_000));
  await level.close();

  const storage = new LeveldbPersistence('documents', { Level });
  doc.getMap('images').set('photo', new Uint8Array(1_200_000).fill(7));
  doc.getText().insert(0, 'later');
  for (const update of updates) await storage.storeUpdate('notes', update);
  const load = async () => {
    const loaded = await storage.getYDoc('notes');
    return [loaded?.getText().length, loaded?.getMap('images').get('photo')?.length];
  };
  // The first load merges the updates into one.
  const result = { first: await load(), second: await load(), names: await storage.getAllDocNames() };
  await storage.destroy();
  return result;
}

async function searchIndex(Level) {
  const index = new SearchIndex({ name: 'index', Level });
  const bodyOf = (id) =>
    `group${id % 100} ${numbers(40)
      .map((at) => `word${40 * id + at}`)
      .join(' ')}`;
  await index.PUT(numbers(300).map((id) => ({ _id: `${id}`, body: bodyOf(id) })));
  await index.DELETE('107');
  const { RESULT } = await index.QUERY({ AND: ['group7'] });
  return { count: await index.DOCUMENT_COUNT(), found: RESULT.map(({ _id }) => _id).sort() };
}

const { store, levelWith, close } = await { flotilla, control }[backend]();
const results = {
  'cache-manager': await cacheManager(store),
  'y-leveldb': await yLeveldb(levelWith({})),
  'search-index': await searchIndex(levelWith({ atomicBatches: false })),
};
process.stdout.write(`${JSON.stringify(results)}\n`);
await close();
