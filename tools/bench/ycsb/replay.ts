import { randomValue } from '../../../packages/cli/src/bench/random.ts';
import { expectRecords } from '../compare/flotilla.ts';
import { RECORD_BYTES, type Request, recordKey, type Trace } from './trace.ts';

/** The methods of the client that a replay calls. */
export interface Client {
  get(key: string): Promise<unknown>;
  put(key: string, value: Uint8Array): Promise<unknown>;
  scan(range: { from: string; to: string; limit: number }): AsyncIterable<unknown>;
}

/** Sends the requests of a trace to Flotilla, by the same rules as etcd/replay.go. */
export class Replay {
  readonly #trace: Trace;
  readonly #loaded: number;
  #sent = 0;
  #nextInsert: number;
  /** All records below this number exist. Inserts complete in any order. */
  #readable: number;
  readonly #acknowledged = new Set<number>();

  constructor(trace: Trace, loaded: number) {
    this.#trace = trace;
    this.#loaded = loaded;
    this.#nextInsert = loaded;
    this.#readable = loaded;
  }

  next(db: Client): Promise<unknown> {
    const { requests } = this.#trace;
    const request = requests[this.#sent++ % requests.length] as Request;
    const { kind, record } = request;
    switch (kind) {
      case 'read':
        return this.#read(db, record);
      case 'readLatest':
        return this.#read(db, this.#readable - 1 - record);
      case 'update':
        return this.#write(db, record);
      case 'insert':
        return this.#insert(db);
      case 'scan':
        return this.#scan(db, request as Required<Request>);
      case 'readModifyWrite':
        return this.#read(db, record).then(() => this.#write(db, record));
    }
  }

  #key(record: number): string {
    return record < this.#loaded ? recordKey(record) : recordKey(record) + this.#trace.suffix;
  }

  async #read(db: Client, record: number): Promise<void> {
    expectRecords((await db.get(this.#key(record))) === undefined ? 0 : 1, 1);
  }

  #write(db: Client, record: number): Promise<unknown> {
    return db.put(this.#key(record), randomValue(RECORD_BYTES));
  }

  async #insert(db: Client): Promise<void> {
    const record = this.#nextInsert++;
    await this.#write(db, record);
    this.#acknowledged.add(record);
    while (this.#acknowledged.delete(this.#readable)) this.#readable++;
  }

  async #scan(db: Client, { record, limit, to }: Required<Request>): Promise<void> {
    let found = 0;
    for await (const _ of db.scan({ from: this.#key(record), to, limit })) found++;
    expectRecords(found, limit);
  }
}
