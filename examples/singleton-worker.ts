import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Db, FlotillaError } from '@flotilla/client';

/**
 * Any number of workers run, and the elected one issues invoice numbers. It keeps the last number in memory, which is safe
 * only because every write carries the lease's check: a worker that was paused and replaced cannot write.
 */

export interface WorkerOptions {
  readonly name: string;
  /** The worker returns once this many invoices exist. */
  readonly invoices: number;
  /** The work for one invoice. */
  readonly work: (number: number) => Promise<unknown>;
}

export async function runWorker(db: Db, { name, invoices, work }: WorkerOptions): Promise<void> {
  const numbers = db.json<number>('');
  for (;;) {
    await using lease = await db.election('invoicing').campaign(name, { ttl: 3_000 });
    try {
      for (let last = (await numbers.get('last-invoice'))?.value ?? 0; last < invoices; last++) {
        lease.signal.throwIfAborted();
        await work(last + 1);
        await numbers.transaction(async (tx) => {
          tx.check(lease.check);
          tx.put('last-invoice', last + 1);
          tx.put(`invoice/${last + 1}`, lease.token);
        });
      }
      return;
    } catch (error) {
      // The lease is lost, or the outcome is unknown. A new term starts from the stored state.
      if (!(error instanceof FlotillaError) || error.code === 'FLOTILLA_CLOSED') throw error;
    }
  }
}

if (import.meta.main) {
  await using db = await connect(process.env.FLOTILLA_ENDPOINTS ?? '127.0.0.1:7401');
  const billing = db.namespace('examples/billing/');
  const name = process.argv[2] ?? `worker ${process.pid}`;
  const last = await billing.json<number>('').get('last-invoice');
  const invoices = (last?.value ?? 0) + Number(process.argv[3] ?? 30);
  const work = (number: number): Promise<void> => {
    console.log(`${name} issues invoice ${number}`);
    return sleep(500);
  };
  await runWorker(billing, { name, invoices, work });
}
