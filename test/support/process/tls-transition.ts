import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { connect as Connect, Db } from '@flotilla/client';
import { outputOf } from './application.ts';
import { Cluster } from './cluster.ts';
import { temporaryDirectory } from './resources.ts';
import type { Binary } from './running.ts';
import { until } from './waits.ts';

const TOKEN = 'the-token-of-this-cluster';
const CALLERS = 4;
const TIMEOUT_MS = 60_000;

/** `anonymous` and `token` are TLS with that value of `--allow-plaintext`. */
type Stage = 'plaintext' | 'anonymous' | 'token' | 'tls';

/** Three stores that start without TLS and tokens, and get both from their settings files. */
export class TlsTransition {
  readonly cluster: Cluster;
  readonly token: string = TOKEN;
  readonly #connect: typeof Connect;

  private constructor(cluster: Cluster, connect: typeof Connect) {
    this.cluster = cluster;
    this.#connect = connect;
  }

  static async start(binary: Binary, connect: typeof Connect, port: number): Promise<TlsTransition> {
    const directory = temporaryDirectory();
    const envOf = (id: string) => ({ FLOTILLA_CONFIG: join(directory, `${id}.yaml`) });
    const cluster = await Cluster.allocate({ binary, directory, port, shards: 4, envOf });
    for (const args of [['ca'], ['store', ...cluster.ids]])
      await outputOf(binary.spawn(['cert', ...args, '--dir', directory]));
    writeFileSync(join(directory, 'tokens'), TOKEN, { mode: 0o600 });
    const transition = new TlsTransition(cluster, connect);
    for (const id of cluster.ids) transition.configure(id, 'plaintext');
    await cluster.revive(...cluster.ids);
    await using db = await transition.connect('plaintext');
    await db.admin.join({ 1: cluster.ids });
    return transition;
  }

  get tls(): { readonly ca: Buffer } {
    return { ca: readFileSync(join(this.cluster.directory, 'ca.crt')) };
  }

  connect(kind: 'plaintext' | 'tls'): Promise<Db> {
    const credentials = kind === 'tls' && { tls: this.tls, token: TOKEN };
    return this.#connect({ endpoints: this.cluster.endpoints, timeoutMs: TIMEOUT_MS, ...credentials });
  }

  configure(id: string, stage: Stage): void {
    const file = (name: string): string => join(this.cluster.directory, name);
    const settings = {
      'tls-ca': file('ca.crt'),
      'tls-cert': file(`${id}.crt`),
      'tls-key': file(`${id}.key`),
      'token-file': file('tokens'),
      'allow-plaintext': stage === 'tls' ? undefined : stage,
    };
    writeFileSync(file(`${id}.yaml`), JSON.stringify(stage === 'plaintext' ? {} : settings));
  }

  /** Restarts stores one at a time. Rejects unless every increment of the client succeeds and is applied once. */
  async roll(db: Db, stage: Stage, ids: readonly string[] = this.cluster.ids): Promise<void> {
    let count = Number((await db.increment('count')).value);
    let isDone = false;
    const load = async (): Promise<void> => {
      for (; !isDone; count++) await db.increment('count');
    };
    const restart = async (): Promise<void> => {
      for (const id of ids) {
        await this.cluster.terminate(id);
        this.configure(id, stage);
        await this.cluster.revive(id);
        await until('all stores', async () => (await db.admin.status()).stores.every(({ up }) => up));
      }
    };
    const restarted = restart().finally(() => {
      isDone = true;
    });
    await Promise.all([restarted, ...Array.from({ length: CALLERS }, load)]);
    assert.equal((await db.get('count'))?.json(), count);
  }
}
