import type { PageRecord } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import type { KeyRange } from '../operations/range.ts';
import type { Cursor, ScanCursor, ScanOptions } from '../operations/scan.ts';
import { FirstPage } from './first-page.ts';

/** The cursor of a linearizable scan. It returns no record until it has validated its only page, or knows that it has several. */
export class AtomicScan implements Cursor {
  readonly #core: ClientCore;
  readonly #range: KeyRange;
  readonly #options: ScanOptions;
  #reading: FirstPage | undefined;
  /** The remaining records of the first page, in reverse order. Undefined until it is read. */
  #records: PageRecord[] | undefined;
  #rest: ScanCursor | undefined;
  #failure: ClientFailure | undefined;

  constructor(core: ClientCore, range: KeyRange, options: ScanOptions) {
    this.#core = core;
    this.#range = range;
    this.#options = options;
  }

  get failure(): ClientFailure | undefined {
    return this.#failure ?? this.#rest?.failure;
  }

  get isDone(): boolean {
    return this.failure !== undefined || (this.#records?.length === 0 && this.#rest?.isDone !== false);
  }

  take(): PageRecord | undefined {
    return this.failure === undefined ? (this.#records?.pop() ?? this.#rest?.take()) : undefined;
  }

  fill(done: () => void): void {
    if (this.isDone || (this.#records?.length ?? 0) > 0) done();
    else if (this.#rest === undefined) this.#readFirstPage(done);
    else this.#rest.fill(done);
  }

  sendEarly(): void {
    this.#core.sendEarly();
  }

  close(): void {
    this.#records = [];
    this.#reading?.giveUp('aborted', 'the scan has ended');
    this.#rest?.close();
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    if (this.isDone) return;
    this.#failure = failure(code, message, 'not-applied', {}, cause);
    this.close();
  }

  #readFirstPage(done: () => void): void {
    const page = new FirstPage(this.#core, this.#range, this.#options, () => {
      this.#reading = undefined;
      if (this.#records === undefined) {
        this.#failure = page.failure;
        this.#records = page.records.reverse();
        this.#rest = page.rest;
      }
      done();
    });
    this.#reading = page;
    page.start();
  }
}
