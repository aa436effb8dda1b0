import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Allocates ports and temporary directories for tests. */

function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen({ host: '127.0.0.1', port, exclusive: true }, () => resolve(server));
  });
}

/** Below the ephemeral port range. */
const PORTS = { first: 12_000, count: 4_500 };
/** One range per concurrently running test file. */
const RANGES = 4;

interface PortRange {
  readonly first: number;
  readonly count: number;
}

function rangeOfWorker(): PortRange {
  const range = Number(process.env.VITEST_POOL_ID ?? 0) % RANGES;
  return { ...PORTS, first: PORTS.first + range * PORTS.count };
}

/**
 * Returns the first of `count` consecutive free ports. Concurrent test files use separate ranges, because the
 * port of a killed store appears free until the store restarts.
 */
export async function freePorts(count: number, range: PortRange = rangeOfWorker()): Promise<number> {
  for (;;) {
    const first = range.first + Math.floor(Math.random() * range.count);
    const servers: Server[] = [];
    for (let at = 0; at < count; at++) {
      const server = await listen(first + at);
      if (server === undefined) break;
      servers.push(server);
    }
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
    if (servers.length === count) return first;
  }
}

/** Occupies a port until the returned server is closed. */
export async function occupy(port: number): Promise<Server> {
  const server = await listen(port);
  if (server === undefined) throw new Error(`port ${port} is in use`);
  return server;
}

const directories: string[] = [];

export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  directories.push(directory);
  return directory;
}

export function removeDirectories(): void {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true, force: true });
}
