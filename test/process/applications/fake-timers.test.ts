import { expect, test } from 'vitest';
import { applicationWith } from './fixture.ts';

const application = applicationWith('jest@30.5.2', 'vitest@5.1.2');

/** Each prelude defines `test`, `load`, `fake` and `restore`. All fake as much as the runner does by default. */
const runners = {
  Jest: {
    args: ['node_modules/jest/bin/jest.js', '--runInBand', '--testTimeout=60000', '--transform={}'],
    extension: 'js',
    prelude: `const assert = require('node:assert/strict'), http = require('node:http');
      const load = async (name) => require(name), fake = () => jest.useFakeTimers(), restore = () => jest.useRealTimers();`,
  },
  Vitest: {
    args: ['node_modules/vitest/vitest.mjs', 'run', '--testTimeout=60000'],
    extension: 'mjs',
    prelude: `import assert from 'node:assert/strict'; import http from 'node:http'; import { test, vi } from 'vitest';
      const load = (name) => import(name), fake = () => vi.useFakeTimers(), restore = () => vi.useRealTimers();`,
  },
  'node:test': {
    args: ['--test', '--test-timeout=60000'],
    extension: 'mjs',
    prelude: `import assert from 'node:assert/strict'; import http from 'node:http'; import { mock, test } from 'node:test';
      const load = (name) => import(name), fake = () => mock.timers.enable(), restore = () => mock.timers.reset();`,
  },
};

function suite(isLoadedFirst: boolean): string {
  return `test('calls work under fake timers and after them', async () => {
    const refusing = http.createServer((_, response) => response.writeHead(401).end('no token'));
    await new Promise((done) => refusing.listen(0, '127.0.0.1', done));
    if (${!isLoadedFirst}) fake();
    const clients = [await load('flotilla/client'), await load('@flotilla/client')];
    const { testCluster } = await load('flotilla/testkit');
    const open = async () => {
      const dbs = await Promise.all(clients.map(({ connect }) => connect(process.env.FLOTILLA_ENDPOINTS)));
      return Promise.all(dbs.map(async (db) => ({ db, name: crypto.randomUUID() })));
    };
    const use = async ({ db, name }) => {
      await db.put(name, '1');
      await db.transaction(async (tx) => tx.put(name, (await tx.get(name)).text() + '2'));
      assert.equal(await db.json(name.slice(0, -1)).update(name.at(-1), (value) => value + 1), 13);
      const lock = await db.lock(name, { ttl: 60000 });
      await assert.rejects(db.lock(name, { ttl: 60000, timeout: 20 }), { code: 'FLOTILLA_DEADLINE' });
      await lock.release();
    };

    const all = await open();
    if (${isLoadedFirst}) fake();
    all.push(...(await open()));
    await Promise.all(all.map(use));
    await assert.rejects(clients[1].connect('127.0.0.1:' + refusing.address().port), { code: 'FLOTILLA_REFUSED' });
    const cluster = testCluster({ stores: 1, groups: 1 });
    const simulated = cluster.client();
    await cluster.run(() => simulated.put('a', 'b'));
    cluster.close();
    const pending = all.map(({ db, name }) => db.put(name, ''));

    restore();
    await Promise.all(pending);
    await Promise.all(all.map(use));
    await Promise.all(all.map(({ db }) => db.close({ drain: true })));
    refusing.close();
  });`;
}

test.each(Object.entries(runners))('the fake timers of %s do not affect a client', async (name, runner) => {
  const app = application();
  const files = [true, false].map((isLoadedFirst) => {
    const file = `${name.replace(':', '-')}-${isLoadedFirst ? 'loaded' : 'faked'}-first.test.${runner.extension}`;
    app.write(file, `${runner.prelude}\n${suite(isLoadedFirst)}`);
    return file;
  });
  const running = app.start(process.execPath, [...runner.args, ...files]);
  const { code } = await running.exit;
  const output = [...running.out, ...running.err].join('\n');
  expect(code, output).toBe(0);
  expect(output).toMatch(/Tests:? +2 passed|pass 2/);
});
