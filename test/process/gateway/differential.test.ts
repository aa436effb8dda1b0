// @module-tag release
import { isDeepStrictEqual } from 'node:util';
import { Prng } from '@flotilla/base';
import { afterAll, expect, test } from 'vitest';
import { commands } from '../../../packages/gateway/src/commands/table.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { hasRedis, startGateway, startRedis } from '../../support/process/redis.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { firstSeed as seed } from '../../support/seeds.ts';
import { type RawReply, RespClient } from './resp-client.ts';
import { scriptCases } from './script-cases.ts';
import { ScriptGenerator } from './script-generator.ts';
import { Workload } from './workload.ts';

const COMMANDS = 100_000;
const SCRIPTS = 10_000;
const CONNECTIONS = 100;
/** The servers run a command at different times. The workload's expiry times are an hour apart. */
const TOLERANCE_SECONDS = 60;

afterAll(async () => {
  await endAll();
  removeDirectories();
});

function isSame(name: string, actual: RawReply, expected: RawReply, queued: readonly string[]): boolean {
  if (Array.isArray(actual) && Array.isArray(expected) && actual.length === expected.length) {
    if (name === 'KEYS') return isDeepStrictEqual(new Set(actual), new Set(expected));
    if (name === 'EXEC')
      return actual.every((each, at) => isSame(queued[at - 1] ?? '', each, expected[at] as RawReply, []));
  }
  if (/^P?(TTL|EXPIRETIME)$/.test(name) && [actual, expected].every((each) => /^:\d+$/.test(String(each)))) {
    const difference = Math.abs(Number(actual.slice(1)) - Number(expected.slice(1)));
    return difference <= TOLERANCE_SECONDS * (name.startsWith('P') ? 1000 : 1);
  }
  // The gateway does not know the line of `return redis.call(...)`.
  if (name.startsWith('EVAL') && expected === `${actual}, on @user_script:1.`) return true;
  // Redis converts the Lua number 2^63 to an integer in a way that depends on the processor.
  if (name.startsWith('EVAL') && actual === ':9223372036854775807')
    return expected === actual || expected === ':-9223372036854775808';
  return isDeepStrictEqual(actual, expected);
}

async function compare(gateway: RespClient, redis: RespClient, pipeline: readonly string[][]): Promise<void> {
  const replies = await Promise.all([gateway.send(...pipeline), redis.send(...pipeline)]);
  let queued: string[] = [];
  for (const [at, [name = '']] of pipeline.entries()) {
    const [actual, expected] = replies.map((each) => each[at]) as [RawReply, RawReply];
    if (!isSame(name, actual, expected, queued))
      expect(actual, `the last of ${JSON.stringify(pipeline.slice(0, at + 1).slice(-15))}`).toEqual(expected);
    if (name === 'MULTI' && expected === '+OK') queued = [];
    if (expected === '+QUEUED') queued.push(name);
  }
}

test.skipIf(!hasRedis)(`100,000 commands get the replies of Redis (FLOTILLA_SEED=${seed})`, async () => {
  const cluster = await Cluster.start({ stores: 1, args: ['--groups', '2', '--shards', '4'] });
  const [ours, theirs] = await Promise.all([
    startGateway(cluster.endpoints, '--timeout=60s', '--script-timeout=30s', '--prefix=redis/'),
    startRedis(),
  ]);
  const used = new Set<string | undefined>();
  const converse = async (_: unknown, number: number): Promise<void> => {
    using gateway = new RespClient(ours.port);
    using redis = new RespClient(theirs.port);
    const workload = new Workload(new Prng(seed).fork(`connection ${number}`), `${number}:`);
    for (const client of [gateway, redis])
      expect((await client.call(`HELLO ${2 + (number % 2)}`))[0]).toBe('*%'[number % 2]);
    for (let sent = 0; sent < COMMANDS / CONNECTIONS;) {
      const pipeline = workload.pipeline();
      await compare(gateway, redis, pipeline);
      for (const [name] of pipeline) used.add(name?.toLowerCase());
      sent += pipeline.length;
    }
    const pattern = workload.pattern();
    expect(new Set(await gateway.scan('MATCH', pattern, 'COUNT', '3'))).toEqual(
      new Set(await redis.scan('MATCH', pattern, 'COUNT', '1000')),
    );
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, converse));

  using gateway = new RespClient(ours.port);
  using redis = new RespClient(theirs.port);
  await compare(gateway, redis, scriptCases);
  const generator = new ScriptGenerator(new Prng(seed).fork('scripts'));
  for (let sent = 0; sent < SCRIPTS; sent += 10)
    await compare(
      gateway,
      redis,
      Array.from({ length: 10 }, () => ['EVAL', generator.next(), '0']),
    );
  // Redis counts expired keys until a command such as SCAN has visited them.
  const keys = new Set(await redis.scan());
  expect(new Set(await gateway.scan('TYPE', 'string'))).toEqual(keys);
  const values = ['MGET', ...Array.from(keys, (key) => String(key).slice(1))];
  await compare(gateway, redis, [values, ['DBSIZE'], ['FLUSHALL'], ['DBSIZE'], ['RESET']]);

  for (const [name, command] of commands) {
    if (!('keys' in command) || command.keys === 0) continue;
    expect(used).toContain(name);
    const arityAndKeys = async (client: RespClient): Promise<unknown> => {
      const [, fields] = await client.call(`COMMAND INFO ${name}`);
      return [1, 2, 4, 5, 6].map((at) => fields?.[at]);
    };
    expect(await arityAndKeys(gateway)).toEqual(await arityAndKeys(redis));
  }
});
