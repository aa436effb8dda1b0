// `npm run docs:serve -- [--port PORT] [DIRECTORY]`: serves a built site on loopback. `vitepress preview` would listen on all interfaces.
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { siteDirectory } from '../build.ts';

const HOST = '127.0.0.1';

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

const {
  values: { port },
  positionals: [directory = siteDirectory],
} = parseArgs({ options: { port: { type: 'string', default: '4173' } }, allowPositionals: true });
if (!/^\d+$/.test(port) || Number(port) > 65_535) fail(`--port must be from 0 to 65535, not "${port}"`);
if (!existsSync(join(directory, 'index.html'))) fail(`${directory} has no site: run npm run docs first`);

// The first build installs this package.
const { default: sirv } = await import('sirv');
// With `dev`, a new build is served without a restart.
const server = createServer(sirv(directory, { dev: true }));
server.on('error', ({ message }) => fail(`${message}: choose a port with npm run docs:serve -- --port PORT`));
server.listen(Number(port), HOST, () => {
  console.log(`The manual is at http://${HOST}:${(server.address() as AddressInfo).port}/docs/`);
});
