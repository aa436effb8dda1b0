import type { Checkout } from '../../support/process/checkout.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { fieldsOf, type Surface } from './surface.ts';

const LINUX_ONLY_METRIC = /^process_(virtual_memory_bytes|heap_bytes|open_fds|max_fds)$/;

/** Starts a store, and lists its routes with their media types and JSON fields, and its metrics with their types. */
export async function collectHttp(checkout: Checkout): Promise<Surface> {
  const { store, address } = await checkout.startSingleStore(temporaryDirectory(), 1);
  const get = (path: string): Promise<Response> => fetch(`http://${address}${path}`);
  try {
    const surface: Surface = new Map();
    // The 404 response lists the available routes.
    for (const path of (await (await get('/no-such-route')).text()).match(/\/[\w/-]+/g) ?? []) {
      const response = await get(path);
      const body = await response.text();
      if (response.status === 404) continue;
      const [type = ''] = (response.headers.get('content-type') ?? '').split(';');
      surface.set(`route ${path}`, [
        type,
        ...(type === 'application/json' ? fieldsOf(JSON.parse(body)) : []),
      ]);
    }
    const metrics = await (await get('/metrics')).text();
    for (const [, name = '', type = ''] of metrics.matchAll(/^# TYPE (\S+) (\S+)$/gm)) {
      if (!LINUX_ONLY_METRIC.test(name)) surface.set(`metric ${name}`, [type]);
    }
    return surface;
  } finally {
    await store.stop('SIGKILL');
  }
}
