// One process of an application of flotilla/raft, which records deposits. Its only argument is a `DepositTask` as JSON.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import type * as Library from '@flotilla/library';

export interface DepositTask {
  /** The module to import as `flotilla/raft`. */
  readonly library: string;
  readonly kind: 'map' | 'memory';
  /** The HTTP port. Without it, the process calls `recoverRaft` and ends. */
  readonly port?: number;
  readonly options: object;
}

type Deposit = readonly [name: string, amount: number];
/** The sum shows a deposit that was applied twice. */
export interface Deposits {
  readonly sum: number;
  readonly [name: string]: number;
}

const { library, kind, port, options }: DepositTask = JSON.parse(process.argv[2] ?? '');
const { openRaft, recoverRaft }: typeof Library = await import(library);

/** Version 1 has a bug: it drops the fraction of an amount. */
function credit(amount: number, { version = 1 }: { readonly version?: number }): number {
  return version === 1 ? Math.floor(amount) : amount;
}

const machines = {
  map: {
    apply(state: Library.State<number>, [name, amount]: Deposit, context: object): number {
      const credited = credit(amount, context);
      state.put(name, credited);
      state.put('sum', (state.get('sum') ?? 0) + credited);
      return credited;
    },
  },
  memory: {
    initial: () => ({}),
    apply(state: Record<string, number>, [name, amount]: Deposit, context: object): number {
      const credited = credit(amount, context);
      Object.assign(state, { [name]: credited, sum: (state.sum ?? 0) + credited });
      return credited;
    },
  },
};
const all = { ...machines[kind], ...options } as Library.MapMachine<Deposit, number> & Library.NodeOptions;

/** A request is a method of the node, followed by its arguments. */
async function serve(): Promise<void> {
  const node = await openRaft(all);
  const deposits = (): Promise<unknown> =>
    node.read((state) => (kind === 'map' ? Object.fromEntries(state.scan()) : { ...state }), {
      timeoutMs: 60_000,
    });
  const server = createServer(async (request, response) => {
    const [method, ...args] = (await json(request)) as [string, ...unknown[]];
    try {
      response.end(JSON.stringify({ value: await Reflect.get({ ...node, deposits }, method)(...args) }));
    } catch (error) {
      response.end(JSON.stringify({ error: String(error) }));
    }
  });
  process.on('SIGTERM', () => void node.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  console.log(JSON.stringify({ event: 'serving' }));
  await node.closed;
  server.close();
}

if (port === undefined) console.log(JSON.stringify({ event: 'recovered', summary: await recoverRaft(all) }));
else await serve();
