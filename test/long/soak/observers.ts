import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lease, Mirror } from '@flotilla/client';
import type { ClusterView } from '@flotilla/wire';
import { type Context, RECORDS } from './context.ts';
import { checkKeyBrowser } from './key-browser.ts';

/** The store sends a view every second. */
const CONSOLE_SILENCE_MS_MAX = 15_000;

/** What stays open for the whole run: a console, a mirror of the records, and a lock. */
export class Observers {
  readonly #context: Context;
  readonly #mirror: Mirror;
  readonly #lock: Lease;
  readonly #console: WebSocket;
  #viewAtMs = performance.now();
  #view: ClusterView | undefined;

  private constructor(context: Context, mirror: Mirror, lock: Lease) {
    this.#context = context;
    this.#mirror = mirror;
    this.#lock = lock;
    this.#console = new WebSocket(`ws://${context.deployment.addressOf('s1')}/console/live`, 'flotilla.v1');
    this.#console.binaryType = 'arraybuffer';
    this.#console.addEventListener('message', ({ data }) => {
      this.#viewAtMs = performance.now();
      this.#view = JSON.parse(Buffer.from(data).toString());
    });
  }

  static async open(context: Context): Promise<Observers> {
    const mirror = await context.db.mirror({ prefix: RECORDS });
    return new Observers(context, mirror, await context.db.lock('soak-whole-run', { ttl: 60_000 }));
  }

  /** No writes may be in progress. Waits for the mirror until `signal` aborts. */
  async check(signal: AbortSignal): Promise<void> {
    const { deployment, db, records } = this.#context;
    const isCurrent = (): boolean =>
      this.#mirror.size === records.size &&
      [...records].every(([key, value]) => this.#mirror.get(key)?.text() === value);
    for (; !isCurrent(); await sleep(100)) assert(!signal.aborted, 'the mirror differs from the records');
    this.#lock.signal.throwIfAborted();
    await db.atomic({
      checks: [this.#lock.check],
      writes: [{ type: 'put', key: 'soak/holder', value: 'x' }],
    });
    assert(performance.now() - this.#viewAtMs < CONSOLE_SILENCE_MS_MAX, 'the console receives no views');
    for (const path of ['console', 'console/user', 'console/traffic?store=s2', 'metrics']) {
      const response = await fetch(`http://${deployment.addressOf('s1')}/${path}`, { signal });
      assert.equal(response.status, 200, `/${path}: ${await response.text()}`);
    }
    await checkKeyBrowser(this.#context, signal);
    await this.#checkProtection(signal);
  }

  /** Waits until the status and the console both show that a store can fail, and a new restore point. */
  async #checkProtection(signal: AbortSignal): Promise<void> {
    const sinceMs = Date.now();
    for (; ; await sleep(1_000)) {
      const facts = [await this.#context.db.admin.status(), this.#view?.status].map((status) => ({
        stores: status?.tolerance?.stores,
        pointMs: status?.lastRestorePointMs ?? 0,
      }));
      if (facts.every(({ stores, pointMs }) => stores === 1 && pointMs >= sinceMs)) return;
      assert(!signal.aborted, `since ${sinceMs}, the status and the console show ${JSON.stringify(facts)}`);
    }
  }

  async close(): Promise<void> {
    this.#console.close();
    this.#mirror.close();
    await this.#lock.release();
  }
}
