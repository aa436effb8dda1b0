import { statSync } from 'node:fs';
import { fileProblemOf, UsageError } from '@flotilla/base';
import { readTextFile } from '../config/text-file.ts';
import { type CertificatePeriod, certificatePeriods } from './certificate-expiry.ts';
import { describeRejections, type Rejections } from './handshake-check.ts';

export interface SecretFiles<T> {
  readonly paths: readonly string[];
  /** Receives the text of each file. Throws if they are invalid or do not belong together. */
  make(texts: readonly string[]): T;
  /** Checks whether the certificate in a value can be used. */
  check?(value: T): Promise<Rejections>;
}

interface Loaded<T> {
  readonly value: T;
  readonly fingerprint: string;
  readonly certificates: readonly CertificatePeriod[];
}

/** A value built from several files and rebuilt when any of them changes. */
export class WatchedFiles<T> {
  readonly paths: readonly string[];
  /** The result of the last check of the value. */
  rejections: Rejections = {};
  /** Why the files on disk would be rejected in a role in which the value is accepted. */
  regression: string | undefined;
  readonly #files: SecretFiles<T>;
  #loaded: Loaded<T>;

  /** Throws `UsageError` for an invalid file. */
  constructor(files: SecretFiles<T>) {
    this.paths = files.paths;
    this.#files = files;
    this.#loaded = this.#load();
  }

  get value(): T {
    return this.#loaded.value;
  }

  get certificates(): readonly CertificatePeriod[] {
    return this.#loaded.certificates;
  }

  async check(): Promise<void> {
    this.rejections = (await this.#files.check?.(this.value)) ?? {};
  }

  /** Refuses a certificate that is rejected in a role in which the current one is accepted. */
  async reload(): Promise<'same' | 'changed' | Error> {
    try {
      if (this.#fingerprint() === this.#loaded.fingerprint) {
        this.regression = undefined;
        // The validity period may have begun.
        if (Object.keys(this.rejections).length > 0) await this.check();
        return 'same';
      }
      const loaded = this.#load();
      const rejections = (await this.#files.check?.(loaded.value)) ?? {};
      await this.check();
      const isWorse = Object.keys(rejections).some((role) => !(role in this.rejections));
      this.regression = isWorse ? describeRejections(rejections) : undefined;
      if (isWorse) return new Error(this.regression);
      this.#loaded = loaded;
      this.rejections = rejections;
      return 'changed';
    } catch (error) {
      return error as Error;
    }
  }

  /** Follows symlinks, which Kubernetes uses to swap a secret's files atomically. */
  #fingerprint(): string {
    return this.paths.map((path) => withPathInError(path, () => fingerprintOf(path))).join(' ');
  }

  #load(): Loaded<T> {
    // Stat before reading, so that the next poll detects a concurrent change.
    const fingerprint = this.#fingerprint();
    const texts = this.paths.map((path) => withPathInError(path, () => readTextFile(path)));
    const value = withPathInError(this.paths.join(', '), () => this.#files.make(texts));
    const certificates = [...new Set(this.paths)].flatMap((path) =>
      certificatePeriods(path, texts[this.paths.indexOf(path)] as string),
    );
    return { value, fingerprint, certificates };
  }
}

function fingerprintOf(path: string): string {
  const stats = statSync(path);
  // A pipe, as from process substitution in a shell, can be read only once.
  return stats.isFile() ? `${stats.mtimeMs}/${stats.size}/${stats.ino}` : '';
}

/** Adds the path to any error. */
function withPathInError<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    const message = fileProblemOf(cause)?.text ?? `${path}: ${(cause as Error).message}`;
    throw new UsageError(message, { path }, { cause });
  }
}
