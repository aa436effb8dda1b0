import { statSync } from 'node:fs';
import { UsageError } from '@flotilla/base';
import type { TlsIdentity } from '@flotilla/transport';
import type { StatusProblem } from '@flotilla/wire';
import type { StoreConfig } from '../config/settings.ts';
import { expiryProblems } from './certificate-expiry.ts';
import { checkHandshake, describeRejections, isUntimely } from './handshake-check.ts';
import { SecretWatcher, type SecretWatcherPorts } from './secret-watcher.ts';
import { storeIdentity } from './store-identity.ts';
import { TokenList } from './tokens.ts';
import type { WatchedFiles } from './watched-files.ts';

export interface SecretsOptions extends SecretWatcherPorts {
  readonly config: Pick<
    StoreConfig,
    'id' | 'join' | 'bootstrap' | 'tlsCert' | 'tlsKey' | 'tlsCa' | 'tlsPostQuantum' | 'tokenFile'
  >;
}

/** The current certificate and tokens of a store. Changes apply to new connections. */
export class Secrets {
  readonly identity: (() => TlsIdentity) | undefined;
  readonly tokens: (() => TokenList) | undefined;
  readonly #options: SecretsOptions;
  readonly #watcher: SecretWatcher;
  readonly #tls: WatchedFiles<TlsIdentity> | undefined;

  /** Throws `UsageError` for an invalid file, so that a store never starts unprotected. */
  constructor(options: SecretsOptions) {
    this.#options = options;
    this.#watcher = new SecretWatcher(options);
    const { id, tlsCert, tlsKey, tlsCa, tlsPostQuantum: postQuantum, tokenFile } = options.config;
    if (tlsCert !== undefined && tlsKey !== undefined && tlsCa !== undefined) {
      const files = this.#watcher.watch<TlsIdentity>({
        paths: [tlsCert, tlsKey, tlsCa],
        make: ([cert, key, ca]) => storeIdentity(id, { cert, key, ca: ca as string, postQuantum }),
        check: (identity) => checkHandshake(identity.options),
      });
      this.identity = () => files.value;
      this.#tls = files;
    }
    if (tokenFile !== undefined) {
      const files = this.#watcher.watch({
        paths: [tokenFile],
        make: ([text]) => new TokenList(text as string),
      });
      this.tokens = () => files.value;
    }
    this.#warnOfExposure([tlsKey, tokenFile]);
  }

  /**
   * Rejects if a new store has a certificate that its peers would never accept. A member of a cluster starts
   * anyway, because it may have worked alone, or over connections in one direction.
   */
  async start(isMember: boolean): Promise<void> {
    await this.#watcher.start();
    const { join, bootstrap } = this.#options.config;
    const needsPeers = join.length > 0 || bootstrap.length > 1;
    if (this.#tls === undefined || isMember || !needsPeers || isUntimely(this.#tls.rejections)) return;
    throw new UsageError(`${this.#tls.paths.join(', ')}: ${describeRejections(this.#tls.rejections)}`);
  }

  conditions(storeCount: number): readonly StatusProblem[] {
    const { config, clock } = this.#options;
    const expiring = expiryProblems(`store ${config.id}`, this.#watcher.certificates, clock.wallMs());
    const details = describeRejections(this.#tls?.rejections ?? {});
    if (details === undefined) return expiring;
    const unusable: StatusProblem = {
      severity: storeCount > 1 ? 'warning' : 'advice',
      what: `other stores cannot verify the certificate of store ${config.id}`,
      evidence: details,
      next: `correct ${config.tlsCert} or ${config.tlsCa}; no restart is needed`,
      command: '',
    };
    return [unusable, ...expiring];
  }

  #warnOfExposure(paths: readonly (string | undefined)[]): void {
    for (const path of paths) {
      if (path === undefined || (statSync(path).mode & 0o004) === 0) continue;
      const advice = `the file is world-readable: chmod o-r ${path}`;
      this.#options.log.log('warn', 'secret-exposed', { path, advice });
    }
  }
}
