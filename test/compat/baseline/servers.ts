import { Redis } from 'ioredis';
import { workingTree } from '../../support/process/checkout.ts';
import { startHttpGateway } from '../../support/process/http.ts';
import { freePorts, temporaryDirectory } from '../../support/process/resources.ts';
import { type OpenApi, surfaceOfApi } from './openapi.ts';
import type { Surface } from './surface.ts';

const LINUX_ONLY_METRIC = /^process_(virtual_memory_bytes|heap_bytes|open_fds|max_fds)$/;

/** Starts a store and both gateways, and lists what they serve. */
export async function collectServers(): Promise<Surface> {
  const { address } = await workingTree.startSingleStore(temporaryDirectory(), 1);
  const parts = await Promise.all([routesAndMetrics(address), httpApi(address), redisCommands(address)]);
  return new Map(parts.flatMap((part) => [...part]));
}

/** The store's routes with their media types and JSON fields, and its metrics with their types. */
async function routesAndMetrics(address: string): Promise<Surface> {
  const get = (path: string): Promise<Response> => fetch(`http://${address}${path}`);
  const surface: Surface = new Map();
  // The 404 response lists the available routes.
  for (const path of (await (await get('/no-such-route')).text()).match(/\/[\w/-]+/g) ?? []) {
    const response = await get(path);
    const body = await response.text();
    if (response.status === 404) continue;
    const [type = ''] = (response.headers.get('content-type') ?? '').split(';');
    surface.set(`route ${path}`, [
      `=${type}`,
      ...(type === 'application/json' ? fieldsOf(JSON.parse(body)) : []),
    ]);
  }
  const metrics = await (await get('/metrics')).text();
  for (const [, name = '', type = ''] of metrics.matchAll(/^# TYPE (\S+) (\S+)$/gm)) {
    if (!LINUX_ONLY_METRIC.test(name)) surface.set(`metric ${name}`, [`=${type}`]);
  }
  return surface;
}

/** The paths of the fields of a JSON value. */
function fieldsOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(fieldsOf);
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]) => [
    name,
    ...fieldsOf(inner).map((field) => `${name}.${field}`),
  ]);
}

/** Other tests check that the gateway behaves as its description says. */
async function httpApi(address: string): Promise<Surface> {
  const { url } = await startHttpGateway([address], workingTree);
  return surfaceOfApi((await (await fetch(`${url}/v1/openapi.json`)).json()) as OpenApi);
}

/** Commands with their arities. A subcommand is a member of its command. */
async function redisCommands(address: string): Promise<Surface> {
  const port = await freePorts(1);
  await workingTree
    .spawn(['gateway', '--json', `--listen=127.0.0.1:${port}`, `--endpoints=${address}`])
    .event('ready');
  const redis = new Redis({ host: '127.0.0.1', port, enableReadyCheck: false });
  try {
    const names = (await redis.call('command', 'list')) as string[];
    const surface: Surface = new Map();
    for (const [name, arity] of (await redis.call('command', 'info', ...names)) as [string, number][]) {
      const [command, subcommand = ''] = name.toUpperCase().split('|');
      surface.set(`redis ${command}`, [...(surface.get(`redis ${command}`) ?? []), `${subcommand}=${arity}`]);
    }
    return surface;
  } finally {
    redis.disconnect();
  }
}
