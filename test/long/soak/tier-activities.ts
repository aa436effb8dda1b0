import assert from 'node:assert/strict';
import { RespClient } from '../../process/gateway/resp-client.ts';
import { type Activity, BULK, type Context, RECORDS, together } from './context.ts';
import { assertValue, makeValue } from './values.ts';

const PREFIX = 'soak/archive/';
const CALLERS = 100;
const VALUE_BYTES = 4_096;

async function coldBytes({ db }: Context): Promise<number> {
  return (await db.admin.tierStatus()).groups.reduce((sum, group) => sum + group.coldBytes, 0);
}

/** The rule covers all keys, so each pass also leaves cold values for the other activities and the audit. */
export async function startTiering({ deployment }: Context): Promise<void> {
  // The destination is changed now, because watch events refer to it for the rest of the run.
  await deployment.flotilla('tier', 'init', 'former-cold');
  await deployment.flotilla('tier', 'set', RECORDS, '--after', '0s');
  await deployment.flotilla('tier', 'run', '--wait');
  await deployment.flotilla('tier', 'recall', '', '--wait');
  await deployment.flotilla('tier', 'init', 'cold');
  await deployment.flotilla('tier', 'set', '', '--after', '0s');
  await deployment.flotilla('tier', 'run');
}

/** Offloads new values, uses them in each way that a client can, and recalls the rest. */
async function archive(context: Context, signal: AbortSignal): Promise<void> {
  const { deployment, db, random, scale } = context;
  const keys = Array.from({ length: 300 * scale }, (_, at) => PREFIX + at);
  const tag = random.below(1e9);
  const textOf = (key: string): string => `${key} ${tag} `.padEnd(VALUE_BYTES, 'x');
  const [shared, appended, replaced, viaGateway, ...others] = keys as [
    string,
    string,
    string,
    string,
    ...string[],
  ];
  // Every second one is random, so objects hold both raw and compressed values.
  const values = new Map(others.map((key, at) => [key, makeValue(key + tag, VALUE_BYTES, at % 2 === 0)]));
  const expectOthers = async (): Promise<void> => {
    const records = await db.getMany(others);
    for (const [at, key] of others.entries()) assertValue(key, records[at]?.value, values.get(key));
  };
  await db.putMany(
    keys.map((key) => [key, values.get(key) ?? textOf(key)] as const),
    BULK,
  );
  await deployment.flotilla('tier', 'run', '--wait');
  const offloaded = await coldBytes(context);
  assert(offloaded >= keys.length * VALUE_BYTES, `only ${offloaded} bytes are cold`);

  const peeked = await db.peek(shared);
  assert.equal(peeked?.value === undefined ? peeked?.size : peeked.value.length, VALUE_BYTES);
  await expectOthers();
  await together(CALLERS, async () => assert.equal((await db.get(shared))?.text(), textOf(shared)));
  await together(CALLERS, () => db.append(appended, '+'));
  assert.equal((await db.get(appended))?.text(), textOf(appended) + '+'.repeat(CALLERS));
  using gateway = new RespClient(deployment.portOf('gateway'));
  assert.equal(await gateway.call(`STRLEN ${viaGateway}`), `:${VALUE_BYTES}`);
  assert.equal(await gateway.call(`GET ${viaGateway}`), `$${textOf(viaGateway)}`);
  const watch = db.watch({ prefix: replaced, previous: true, signal });
  await watch.ready;
  await db.put(replaced, 'new');
  for await (const { previous } of watch) {
    assert.equal(Buffer.from(previous ?? []).toString(), textOf(replaced));
    break;
  }
  await deployment.flotilla('verify', '--cold');

  await deployment.flotilla('tier', 'recall', PREFIX);
  const left = await coldBytes(context);
  assert(left <= offloaded - others.length * VALUE_BYTES, `${left} of ${offloaded} bytes stay cold`);
  await expectOthers();
  await db.deleteRange({ prefix: PREFIX });
  await deployment.flotilla('tier', 'unset', PREFIX);
  await deployment.flotilla('tier', 'status');
  // Restarts and leader changes must not look like a second history.
  assert.equal((await db.admin.tierTakeOver({ plan: true })).changed, false);
}

export const tierActivities: Readonly<Record<string, Activity>> = {
  'cold values': archive,
};
