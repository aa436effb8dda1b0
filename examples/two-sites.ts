import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { connect, type Db, FlotillaError } from '@flotilla/client';

// A worker that follows the primary of two sites. See docs/operations/standby.md#applications-with-two-sites.

const { env } = process;
const settings = {
  endpoints: env.FLOTILLA_ENDPOINTS ?? '',
  clusterId: env.FLOTILLA_CLUSTER_ID ?? '',
  tls: () => ({ ca: readFileSync(env.FLOTILLA_TLS_CA ?? 'ca.crt') }),
  token: () => readFileSync(env.FLOTILLA_TOKEN_FILE ?? 'app.token', 'utf8'),
  wait: true,
  connectTimeoutMs: Infinity,
};

async function work(db: Db): Promise<void> {
  using config = await db.mirror({ prefix: 'app/config/' });
  while (!db.signal.aborted) {
    await db.put('app/heartbeat', new Date().toISOString());
    console.log(`mode: ${config.get('app/config/mode')?.text()}`);
    await setTimeout(1000);
  }
}

for (;;) {
  await using db = await connect(settings);
  while (!db.signal.aborted) {
    await work(db).catch(async (error) => {
      const isOutage = error instanceof FlotillaError && error.retry === 'backoff';
      if (!isOutage && !db.signal.aborted) throw error;
      await setTimeout(100);
    });
  }
  console.log(`connecting again: ${db.signal.reason.reason}`);
}
