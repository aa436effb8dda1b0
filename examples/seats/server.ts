// One node of the seat booking service. It has no authentication, so it serves HTTP only on loopback.
//
//   node server.ts --id a --port 8501 --data .seats/a --peers a=127.0.0.1:8504,b=127.0.0.1:8505,c=127.0.0.1:8506
//
// Add --new-cluster to the first start of a new cluster. All nodes must use the same --history, which by default is
// the file history.db beside the data directory.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { openRaft, RaftError } from 'flotilla/raft';
import { copyHistory } from './history.ts';
import { apply, applyVersion, OUTBOX, oldestEvents } from './machine.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: {
    id: text,
    port: text,
    data: text,
    peers: text,
    listen: text,
    history: text,
    'new-cluster': { type: 'boolean' },
  },
});
const { id, port, data, peers, listen, history } = values;
if (id === undefined || port === undefined || data === undefined || peers === undefined) {
  console.error(
    'usage: server.ts --id ID --port PORT --data DIR --peers ID=HOST:PORT,... [--new-cluster] [--listen HOST:PORT] [--history FILE]',
  );
  process.exit(2);
}

const node = await openRaft({
  id,
  dataDir: data,
  peers: Object.fromEntries(peers.split(',').map((peer) => peer.split('='))),
  listen,
  join: !values['new-cluster'],
  applyVersion,
  apply,
  log(level, event, fields) {
    if (level === 'warn' || level === 'error')
      console.error(
        id,
        level,
        event,
        Object.entries(fields)
          .map(([name, value]) => `${name}=${value}`)
          .join(' '),
      );
  },
});

const PAGE_ENTRIES = 1_000;
const PROBE_MS = 1_000;
const STATUS = { booked: 200, cancelled: 200, trimmed: 200, taken: 409, free: 404 };

type Reply = readonly [status: number, body: unknown];

async function route(method: string, url: string): Promise<Reply> {
  const { pathname, searchParams } = new URL(url, 'http://localhost');
  const [, collection, name] = /^\/(\w+)(?:\/([\w.-]{1,64}))?$/.exec(pathname) ?? [];
  if (name === undefined) {
    if (method === 'GET' && collection === 'status') return [200, node.status()];
    if (method === 'GET' && collection === 'ready') {
      await node.ready({ timeoutMs: PROBE_MS });
      return [200, { status: 'ready' }];
    }
    if (method === 'GET' && collection === 'outbox')
      return [200, await node.read((state) => oldestEvents(state, PAGE_ENTRIES))];
    if (method === 'GET' && collection === 'seats') {
      const range = { start: searchParams.get('from') ?? '', end: OUTBOX, limit: PAGE_ENTRIES };
      return [200, await node.read((state) => state.scan(range))];
    }
    return [404, { error: 'use /seats, /seats/SEAT, /members/ID, /outbox, /ready or /status' }];
  }
  switch (`${method} ${collection}`) {
    case 'GET seats': {
      const booking = await node.read((state) => state.get(name));
      return booking === undefined ? [404, { status: 'free' }] : [200, { status: 'booked', booking }];
    }
    case 'PUT seats':
    case 'DELETE seats': {
      const user = searchParams.get('user');
      if (!user) return [400, { error: 'add ?user=NAME' }];
      const result = await node.propose({ type: method === 'PUT' ? 'book' : 'cancel', seat: name, user });
      return [STATUS[result.status], result];
    }
    case 'PUT members':
      await node.addMember(name, searchParams.get('address') ?? '');
      return [200, node.status()];
    case 'DELETE members':
      await node.removeMember(name);
      return [200, node.status()];
    default:
      return [405, { error: `cannot ${method} ${pathname}` }];
  }
}

/** `outcome` tells the caller whether the request may still take effect. */
function failure(error: Error): Reply {
  if (!(error instanceof RaftError)) return [400, { error: error.message }];
  return [
    error.retry === 'never' ? 409 : 503,
    { error: error.message, code: error.code, outcome: error.outcome },
  ];
}

const server = createServer(async ({ method = 'GET', url = '/' }, response) => {
  const [status, body] = await route(method, url).catch(failure);
  response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
});

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void node.close());
try {
  await once(server.listen(Number(port), '127.0.0.1'), 'listening');
  console.log(`${id} serves http://127.0.0.1:${port}`);
  void copyHistory(node, history ?? resolve(data, '../history.db'), (error) =>
    console.error(id, 'warn', 'history-delayed', String(error)),
  );
  node.ready({ timeoutMs: Number.POSITIVE_INFINITY }).then(
    () => process.connected && process.send?.('ready'),
    // `closed` reports why the node has stopped.
    () => {},
  );
  await node.closed;
} catch (error) {
  console.error(`${id} stopped: ${error}`);
  process.exitCode = 1;
} finally {
  server.close();
  await node.close();
}
