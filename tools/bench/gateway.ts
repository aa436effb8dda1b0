// Compares redis-benchmark through the gateway with the native client, on one cluster.
//
//   npm run bench -- gateway [--requests 200000] [--rounds 3]
import { seededRandom } from '../../packages/cli/src/measure/bench/random.ts';
import { connect, type Db } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { outputOf, redisTool, startGateway } from '../../test/support/process/redis.ts';
import { removeDirectories } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import { median, positiveOption, printTable, progress, readOptions } from './lib/program.ts';
import { printRatios } from './lib/ratios.ts';

const options = readOptions('Measures SET through the gateway, relative to puts of the native client.', {
  requests: { fallback: '200000', help: 'writes per measurement' },
  keys: { fallback: '100000', help: 'number of keys for redis-benchmark -r' },
  rounds: { fallback: '3', help: 'measurements of each kind, after one as warm-up' },
});
const requests = positiveOption(options, 'requests');
const keyCount = positiveOption(options, 'keys');
const rounds = positiveOption(options, 'rounds');
const CONNECTIONS = 50;
const PIPELINE = 16;

/** Uses the key size, value size and number of outstanding writes of redis-benchmark. */
async function nativeRate(db: Db, keys: number): Promise<number> {
  const names = Array.from({ length: keys }, (_, at) => Buffer.from(`key:${String(at).padStart(12, '0')}`));
  const value = Buffer.from('xxx');
  const random = seededRandom(1);
  let left = requests;
  const start = performance.now();
  const caller = async (): Promise<void> => {
    while (left-- > 0) await db.put(names[random(keys)] as Buffer, value);
  };
  await Promise.all(Array.from({ length: CONNECTIONS * PIPELINE }, caller));
  return (1000 * requests) / (performance.now() - start);
}

async function gatewayRate(port: number, keys: number): Promise<number> {
  const args = `-t set -c ${CONNECTIONS} -P ${PIPELINE} -n ${requests} --csv${keys > 1 ? ` -r ${keys}` : ''}`;
  const csv = await outputOf(redisTool('redis-benchmark', port, args.split(' ')));
  return Number(/^"SET","([\d.]+)"/m.exec(csv)?.[1]);
}

try {
  const { endpoints } = await Cluster.start();
  const { port } = await startGateway(endpoints);
  await using db = await connect({ endpoints });
  const cases = [
    { name: 'one key (the gateway combines the writes)', keys: 1 },
    { name: `-r ${keyCount}`, keys: keyCount },
  ].map((each) => ({ ...each, rates: [] as { native: number; gateway: number }[] }));
  for (let round = 0; round <= rounds; round++) {
    progress(round === 0 ? 'warm-up' : `round ${round} of ${rounds}`);
    for (const { keys, rates } of cases) {
      const measured = { native: await nativeRate(db, keys), gateway: await gatewayRate(port, keys) };
      if (round > 0) rates.push(measured);
    }
  }
  printTable(
    ['Keys', 'Native puts/s', 'Gateway SETs/s'],
    cases.map(({ name, rates }) => [
      name,
      median(rates.map(({ native }) => native)).toFixed(0),
      median(rates.map(({ gateway }) => gateway)).toFixed(0),
    ]),
  );
  printRatios(
    cases.map(({ name, rates }) => ({
      name: `gateway / native, ${name}`,
      values: rates.map(({ native, gateway }) => gateway / native),
      target: { least: 0.5 },
    })),
  );
} finally {
  await endAll();
  removeDirectories();
}
