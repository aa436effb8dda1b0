import type { ConnectOptions, connect, Db, Mirror } from '@flotilla/client';
import type { Bank } from '../../support/process/bank.ts';

/** An application with transfers, a watch, a mirror and a lock. It connects again with the same settings when it is told to. */
export class Shop {
  /** The cluster and the fencing token of each connection. */
  readonly sessions: { readonly clusterId: string; readonly token: number }[] = [];
  readonly watched: (string | undefined)[] = [];
  readonly ended: Promise<void>;
  #mirror: Mirror | undefined;
  #db: Db | undefined;
  #isStopping = false;

  constructor(connectTo: typeof connect, settings: ConnectOptions, bank: Bank) {
    this.ended = this.#run(() => connectTo(settings), bank);
  }

  get mode(): string | undefined {
    return this.#mirror?.get('config/mode')?.text();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#db?.close();
    await this.ended;
  }

  async #run(connectAgain: () => Promise<Db>, bank: Bank): Promise<void> {
    while (!this.#isStopping) {
      await using db = await connectAgain();
      this.#db = db;
      await this.#serve(db, bank).catch((error: unknown) => {
        if (!db.signal.aborted) throw error;
      });
      this.#mirror = undefined;
      await bank.stop();
    }
  }

  async #serve(db: Db, bank: Bank): Promise<void> {
    const { token } = await db.lock('billing', { ttl: 5_000 });
    this.#mirror = await db.mirror({ prefix: 'config/' });
    const watch = db.watch({ prefix: 'config/' });
    await watch.ready;
    bank.start(2, db);
    this.sessions.push({ clusterId: db.clusterId, token });
    for await (const event of watch) this.watched.push(event.text());
  }
}
