import { connect, type Db, type JsonMirror } from '@flotilla/client';

/**
 * Settings that reload while the program runs. They are one record, so a reader never sees half of a change. Reading them
 * costs no round trip and keeps working while the cluster is unreachable.
 */

export interface Settings {
  readonly greeting: string;
  readonly requestsPerSecond: number;
}

const PREFIX = 'settings/';
const KEY = 'web';
export const DEFAULTS: Settings = { greeting: 'hello', requestsPerSecond: 100 };

/** Changes some settings. Concurrent changes to the others are kept. */
export function update(db: Db, change: Partial<Settings>): Promise<void> {
  return db.json<Partial<Settings>>(PREFIX).transaction(async (tx) => {
    tx.put(KEY, { ...(await tx.get(KEY))?.value, ...change });
  });
}

export function follow(db: Db): Promise<JsonMirror<Partial<Settings>>> {
  return db.json<Partial<Settings>>(PREFIX).mirror({ prefix: KEY });
}

export function current(mirror: JsonMirror<Partial<Settings>>): Settings {
  return { ...DEFAULTS, ...mirror.get(KEY)?.value };
}

if (import.meta.main) {
  await using db = await connect(process.env.FLOTILLA_ENDPOINTS ?? '127.0.0.1:7401');
  const service = db.namespace('examples/config/');
  using mirror = await follow(service);
  console.log('started with', current(mirror));
  const reloaded = new Promise((resolve) => mirror.on('change', resolve));
  await update(service, { requestsPerSecond: current(mirror).requestsPerSecond + 50 });
  await reloaded;
  console.log('reloaded', current(mirror));
}
