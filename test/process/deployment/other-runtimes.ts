import { spawnSync } from 'node:child_process';

/** Programs for Deno and Bun. Their argument is the client's package, and they print `ok`. */

/** The commands that run a file, without update checks, crash reports or downloads. */
export const runtimes = {
  deno: 'DENO_NO_UPDATE_CHECK=1 deno run --allow-net --allow-env --allow-read',
  bun: 'DO_NOT_TRACK=1 bun --no-install',
} as const;

export function isInstalled(runtime: string): boolean {
  return spawnSync(runtime, ['--version']).error === undefined;
}

const PRELUDE = `import assert from 'node:assert/strict';
  import { readFileSync } from 'node:fs';
  const { connect, ConflictError } = await import(process.argv[2]);
  setTimeout(() => assert.fail('the program has not ended'), 30000).unref();
  const endpoints = process.env.FLOTILLA_ENDPOINTS;`;

/** Every kind of call, also after a connection has been cut. */
export const CALLS: string = `${PRELUDE}
  import net from 'node:net';
  const sockets = [];
  const proxy = net.createServer((near) => {
    const far = net.connect(Number(endpoints.split(':')[1]), '127.0.0.1');
    for (const socket of [near, far]) sockets.push(socket.on('error', () => {}));
    near.pipe(far).pipe(near);
  });
  await new Promise((done) => proxy.listen(0, '127.0.0.1', done));
  const address = '127.0.0.1:' + proxy.address().port;
  const root = await connect(address);
  const db = root.namespace(crypto.randomUUID());
  const watch = db.watch({ key: 'n' });
  await watch.ready;
  const lock = await db.lock('job', { ttl: 60000 });
  for (const socket of sockets) socket.destroy();
  const request = { checks: [lock.check], writes: [{ type: 'increment', key: 'n' }] };
  for (const repeated of [false, true]) assert.equal((await db.atomic(request, { applyOnce: true, requestId: 'r' })).repeated, repeated);
  for await (const event of watch) { assert.equal(event.text(), '1'); break; }
  await assert.rejects(db.put('n', '', { ifAbsent: true }), ConflictError);
  const view = db.json('v/');
  await Promise.all(Array.from({ length: 10 }, () => view.update('a', (n = 0) => n + 1)));
  await view.put('b', 'é'.repeat(500000));
  assert.deepEqual(await Array.fromAsync(view.scan(), ({ value }) => value.length ?? value), [10, 500000]);
  assert.equal(JSON.parse(JSON.stringify(await db.get('n'))).value, '1');
  for (const size of [0, 65, 512, 70000]) {
    await db.put('size', new Uint8Array(size));
    assert.equal((await db.get('size')).value.length, size);
  }
  await lock.release();
  await root.close();
  proxy.close();
  for (const socket of sockets) socket.destroy();
  await assert.rejects(connect({ endpoints: address, timeout: 100 }), { code: 'FLOTILLA_UNAVAILABLE' });
  console.log('ok');`;

/** Its further arguments are another CA, and the address of a server that has the certificate of a client. */
export const TLS: string = `${PRELUDE}
  const [ca, cert, key] = ['CA', 'CERT', 'KEY'].map((name) => readFileSync(process.env['FLOTILLA_TLS_' + name]));
  await using db = await connect({ endpoints, tls: { ca, cert, key } });
  await db.put('secure', 'ok');
  const token = 'not-a-token-of-this-cluster';
  const fails = (options, cause) => assert.rejects(connect({ endpoints, token, timeout: 2000, ...options }), cause);
  await Promise.all([
    fails({ tls: { ca } }, { reason: 'unauthenticated' }),
    fails({ tls: { ca: readFileSync(process.argv[3]) } }, /certificate/),
    fails({ tls: { ca }, endpoints: process.argv[4] }, /its certificate identifies/),
    fails({ tls: { ca, postQuantum: 'require' } }, /cannot require/),
  ]);
  console.log((await db.get('secure')).text());`;
