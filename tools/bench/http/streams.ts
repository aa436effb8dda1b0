import type { Db } from '../../../packages/client/src/index.ts';
import { HttpClient, type HttpServer } from '../../../test/support/process/http.ts';
import { closedLoop } from '../lib/closed-loop.ts';
import { memoryMiB } from '../lib/vitals.ts';

const VALUE = 'v'.repeat(65_536);
/** More than the socket buffers of a connection and the buffers of its watch hold together. */
const FLOOD_VALUES = 200;

export interface StreamResult {
  readonly idleMiB: number;
  readonly peakMiB: number;
  /** The median time from the start of a put to its event, before and after the other readers have stopped. */
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** Opens `count` streams. One is read. Of the others, `stopped` watch the same prefix and are not read, and the rest are idle. */
export async function measureStreams(
  db: Db,
  { url, server }: HttpServer,
  count: number,
  stopped: number,
): Promise<StreamResult> {
  const api = new HttpClient(url);
  let peakMiB = 0;
  using streams = new DisposableStack();
  using _sampler = setInterval(() => {
    peakMiB = Math.max(peakMiB, memoryMiB(server));
  }, 50);
  const reader = streams.use(await api.watch({ prefix: 'busy/' }));
  const deliver = (value: string): Promise<unknown> =>
    Promise.all([db.put('busy/key', value), reader.events(1)]);
  const delayMs = async (): Promise<number> =>
    (await closedLoop(1, { warmupSeconds: 0.5, seconds: 1 }, () => deliver('v'))).p50Ms;
  const open = (length: number, prefixOf: (at: number) => string): Promise<unknown> =>
    Promise.all(
      Array.from({ length }, async (_, at) => streams.use(await api.watch({ prefix: prefixOf(at) }))),
    );

  await open(count - 1 - stopped, (at) => `idle/${at}/`);
  const beforeMs = await delayMs();
  await open(stopped, () => 'busy/');
  const idleMiB = memoryMiB(server);
  for (let at = 0; at < FLOOD_VALUES; at++) await deliver(VALUE);
  const afterMs = await delayMs();
  return { idleMiB, peakMiB, beforeMs, afterMs };
}
