import { readFileSync, statSync } from 'node:fs';
import { UsageError } from '@flotilla/base';
import type { Clock, LogSink, Timers } from '@flotilla/ports';
import { TlsIdentity } from '@flotilla/transport';
import type { StoreConfig } from '../config/settings.ts';
import { TokenList } from './tokens.ts';

/** Certificates are renewed days ahead, so slow polling is enough. */
const POLL_MS = 5_000;
const DAY_MS = 86_400_000;
const WARN_BEFORE_MS = 14 * DAY_MS;

export interface SecretsOptions {
  readonly config: Pick<StoreConfig, 'id' | 'tlsCert' | 'tlsKey' | 'tlsCa' | 'tlsPostQuantum' | 'tokenFile'>;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly log: LogSink;
}

/**
 * Reloads certificates and tokens when their files change. Changes apply to new connections. While the files
 * are inconsistent, as when they are replaced one by one, the previous values stay in use.
 */
export class Secrets {
  readonly identity: (() => TlsIdentity) | undefined;
  readonly tokens: (() => TokenList) | undefined;
  readonly #options: SecretsOptions;
  readonly #watched: readonly Watched[];
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  /** Throws `UsageError` for an unusable file, so that a store never starts unprotected. */
  constructor(options: SecretsOptions) {
    this.#options = options;
    const { id, tlsCert, tlsKey, tlsCa, tlsPostQuantum: postQuantum, tokenFile } = options.config;
    const watched: Watched[] = [];
    if (tlsCert !== undefined && tlsKey !== undefined && tlsCa !== undefined) {
      const files = new WatchedFiles([tlsCert, tlsKey, tlsCa], ([cert, key, ca]) =>
        storeIdentity(id, { cert: cert as string, key: key as string, ca: ca as string, postQuantum }),
      );
      this.identity = () => files.value;
      watched.push(files);
    }
    if (tokenFile !== undefined) {
      const files = new WatchedFiles([tokenFile], ([text]) => new TokenList(text as string));
      this.tokens = () => files.value;
      watched.push(files);
    }
    this.#watched = watched;
    this.#warnOfExposure([tlsKey, tokenFile]);
    this.#warnOfExpiry();
    if (watched.length > 0) this.#arm();
  }

  /** Polls until the store's timers are stopped. */
  #arm(): void {
    this.#options.timers.set(POLL_MS, () => {
      this.#poll();
      this.#arm();
    });
  }

  #poll(): void {
    const { log } = this.#options;
    for (const files of this.#watched) {
      const { paths } = files;
      const result = files.reload();
      if (result === 'changed') log.log('info', 'secrets-reloaded', { paths });
      else if (result !== 'same') log.log('warn', 'secrets-not-reloaded', { paths, why: result.message });
    }
    this.#warnOfExpiry();
  }

  /** Warns at startup and then once a day. */
  #warnOfExpiry(): void {
    const { clock, log, config } = this.#options;
    const expiresAtMs = this.identity?.().expiresAtMs;
    if (expiresAtMs === undefined || clock.monoMs() - this.#warnedAtMs < DAY_MS) return;
    const leftMs = expiresAtMs - clock.wallMs();
    if (leftMs > WARN_BEFORE_MS) return;
    this.#warnedAtMs = clock.monoMs();
    log.log(leftMs > 0 ? 'warn' : 'error', 'certificate-expires', {
      at: new Date(expiresAtMs).toISOString(),
      daysLeft: Math.floor(leftMs / DAY_MS),
      paths: [config.tlsCert, config.tlsCa],
      advice: 'replace the certificate file: it is reloaded without a restart',
    });
  }

  #warnOfExposure(paths: readonly (string | undefined)[]): void {
    for (const path of paths) {
      if (path === undefined || (statSync(path).mode & 0o004) === 0) continue;
      const advice = `the file is world-readable: chmod o-r ${path}`;
      this.#options.log.log('warn', 'secret-exposed', { path, advice });
    }
  }
}

interface Watched {
  readonly paths: readonly string[];
  reload(): 'same' | 'changed' | Error;
}

/** A value built from several files and rebuilt when any of them changes. */
class WatchedFiles<T> implements Watched {
  readonly paths: readonly string[];
  value: T;
  readonly #make: (texts: readonly string[]) => T;
  #seen: string;

  constructor(paths: readonly string[], make: (texts: readonly string[]) => T) {
    this.paths = paths;
    this.#make = make;
    // Stat before reading, so that the next poll detects a concurrent change.
    this.#seen = this.#fingerprint();
    this.value = this.#read();
  }

  reload(): 'same' | 'changed' | Error {
    try {
      const fingerprint = this.#fingerprint();
      if (fingerprint === this.#seen) return 'same';
      this.value = this.#read();
      this.#seen = fingerprint;
      return 'changed';
    } catch (error) {
      return error as Error;
    }
  }

  /** Follows symlinks, which Kubernetes uses to swap a secret's files atomically. */
  #fingerprint(): string {
    return this.paths.map((path) => withPathInError(path, () => fingerprintOf(path))).join(' ');
  }

  #read(): T {
    const texts = this.paths.map((path) => withPathInError(path, () => readFileSync(path, 'utf8')));
    return withPathInError(this.paths.join(', '), () => this.#make(texts));
  }
}

function fingerprintOf(path: string): string {
  const { mtimeMs, size, ino } = statSync(path);
  return `${mtimeMs}/${size}/${ino}`;
}

/** Adds the path to any error. */
function withPathInError<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw new UsageError(`${path}: ${(cause as Error).message}`, { path }, { cause });
  }
}

/** Checks that the certificate names this store, since peers would reject it otherwise. */
function storeIdentity(id: string, material: ConstructorParameters<typeof TlsIdentity>[0]): TlsIdentity {
  const identity = new TlsIdentity(material);
  const { name } = identity;
  if (name?.role === 'store' && name.id === id) return identity;
  throw new UsageError(
    `the certificate identifies ${name?.role} ${name?.id}, but this is store ${id}: it needs the URI ` +
      `flotilla://${name?.cluster}/store/${id}`,
  );
}
