import { createSecureContext } from 'node:tls';
import { normalizePem } from '@flotilla/base/internal/secret-text';
import type { ConnectOptions } from '@flotilla/client';
import { checkHandshake, NodeClock, NodeTimers, SecretWatcher, TlsIdentity } from '@flotilla/server/endpoint';
import { parseTokens } from '@flotilla/server/texts';
import { checkPostQuantum } from '../../framework/connect.ts';
import { rereading } from '../../framework/current-file.ts';
import { type Access, parseOption } from '../../framework/globals.ts';
import { readTokens } from '../../framework/token-files.ts';

type Credentials = Pick<ConnectOptions, 'tls' | 'token'>;

/** The certificates and the token of a gateway, which are reloaded like those of a store. */
export class GatewaySecrets implements Disposable {
  readonly #timers = new NodeTimers();
  readonly #watcher: SecretWatcher;

  constructor(note: (line: string) => void) {
    this.#watcher = new SecretWatcher({
      timers: this.#timers,
      clock: new NodeClock(),
      log: { log: (_level, event, fields) => note(`${event} ${JSON.stringify(fields)}`) },
    });
  }

  /** The earliest expiry of any certificate in use; infinite without one. */
  get expiresAtMs(): number {
    return Math.min(...this.#watcher.certificates.map(({ expiresAtMs }) => expiresAtMs));
  }

  /** Returns the current certificate and key for Redis and HTTP clients. */
  listener(certPath: string, keyPath: string): () => { readonly cert: string; readonly key: string } {
    const files = this.#watcher.watch<{ cert: string; key: string }>({
      paths: [certPath, keyPath],
      make(texts) {
        const [cert = '', key = ''] = texts.map(normalizePem);
        parseOption('--listen-cert and --listen-key are not a PEM certificate and its key', () => {
          // OpenSSL ignores an empty text, such as that of a file which is being written.
          if (cert === '' || key === '') throw new Error('a file is empty');
          createSecureContext({ cert, key });
        });
        return { cert, key };
      },
      async check(pair) {
        // The CAs of the clients are not known, so the chain is trusted as it is.
        const { server } = await checkHandshake({ ...pair, ca: pair.cert, allowPartialTrustChain: true });
        return server === undefined ? {} : { server };
      },
    });
    return () => files.value;
  }

  /** Returns the credentials for connections to the stores: only the CA, and all that `access` has. */
  credentials(access: Access): { readonly trust: Credentials; readonly own: Credentials } {
    checkPostQuantum(access);
    const { tlsCa, tlsCert, tlsKey, tlsPostQuantum: postQuantum, tokenFile } = access;
    const token = tokenFile === undefined ? {} : { token: this.#token(tokenFile) };
    if (tlsCa === undefined) return { trust: {}, own: token };
    const files = this.#watcher.watch<TlsIdentity>({
      paths: [tlsCa, tlsCert, tlsKey].filter((path) => path !== undefined),
      make: ([ca = '', cert, key]) => new TlsIdentity({ ca, cert, key, postQuantum }),
      async check({ options }) {
        const client = options.cert === undefined ? undefined : (await checkHandshake(options)).client;
        return client === undefined ? {} : { client };
      },
    });
    const trust = () => ({ ca: files.value.options.ca, postQuantum });
    const own = () => {
      const { cert, key } = files.value.options;
      return cert === undefined || key === undefined ? trust() : { ...trust(), cert, key };
    };
    return { trust: { tls: trust }, own: { tls: own, ...token } };
  }

  start(): Promise<void> {
    return this.#watcher.start();
  }

  [Symbol.dispose](): void {
    this.#timers.stop();
  }

  #token(path: string): () => string {
    const files = this.#watcher.watch({ paths: [path], make: ([text = '']) => parseTokens(text) });
    // The watcher reports changes and invalid files, but the old token may be revoked before its next check.
    const tokens = rereading(path, readTokens, files.value);
    return () => tokens()[0] as string;
  }
}
