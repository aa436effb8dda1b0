import { must, prefixEnd, Reader, Writer } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { controllerLimits, keyNumber, numberedKey, Row, rowKey } from '../format.ts';
import { type ControllerResponse, readResponse, writeResponse } from './response.ts';

/**
 * Stores the most recent responses by request ID, so that a retried command executes once. Final refusals are
 * stored too: otherwise a delayed duplicate could succeed after the client was told that it failed. Eviction
 * depends only on log order.
 */

export interface StoredResponse {
  /** Hash of the command, to detect reuse of the request ID for a different command. */
  readonly fingerprintHigh: number;
  readonly fingerprintLow: number;
  readonly answer: ControllerResponse;
}

export class ResponseTable {
  readonly #store: StateStore;
  readonly #prefix: Uint8Array;
  readonly #byRequest = new Map<string, StoredResponse>();
  /** Request IDs by sequence number. The oldest is `#next - size`. */
  readonly #requests = new Map<number, string>();
  #next = 0;

  constructor(store: StateStore, prefix: Uint8Array) {
    this.#store = store;
    this.#prefix = prefix;
  }

  load(): void {
    this.#byRequest.clear();
    this.#requests.clear();
    this.#next = 0;
    const from = rowKey(this.#prefix, Row.answer, new Uint8Array(0));
    this.#store.scan(from, prefixEnd(from), (key, value) => {
      const row = new Reader(value);
      const request = row.text(1024);
      const fingerprintHigh = row.u32();
      const fingerprintLow = row.u32();
      const stored = { fingerprintHigh, fingerprintLow, answer: readResponse(row) };
      row.expectEnd();
      const sequence = keyNumber(key);
      this.#requests.set(sequence, request);
      this.#byRequest.set(request, stored);
      this.#next = sequence + 1;
      return true;
    });
  }

  get(requestId: string): StoredResponse | undefined {
    return this.#byRequest.get(requestId);
  }

  add(requestId: string, stored: StoredResponse): void {
    const out = new Writer(256);
    out.text(requestId);
    out.u32(stored.fingerprintHigh);
    out.u32(stored.fingerprintLow);
    writeResponse(out, stored.answer);
    const sequence = this.#next++;
    this.#store.put(numberedKey(this.#prefix, Row.answer, sequence), out.finish());
    this.#requests.set(sequence, requestId);
    this.#byRequest.set(requestId, stored);
    if (this.#requests.size > controllerLimits.answersKept)
      this.#evict(sequence - controllerLimits.answersKept);
  }

  #evict(sequence: number): void {
    const requestId = must(this.#requests.get(sequence), 'responses are evicted in order');
    this.#requests.delete(sequence);
    this.#byRequest.delete(requestId);
    this.#store.delete(numberedKey(this.#prefix, Row.answer, sequence));
  }
}
