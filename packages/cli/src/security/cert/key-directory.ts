import { createPrivateKey, createPublicKey, type KeyObject, randomUUID, X509Certificate } from 'node:crypto';
import {
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { usingFile } from '@flotilla/base';
import { certificateBlocks, normalizePem } from '@flotilla/base/internal/secret-text';
import { ignoreInGit, readTextFile } from '@flotilla/server/texts';
import { CommandFailure } from '../../framework/failure.ts';

type Suffix = 'key' | 'crt' | 'pub' | 'token';

const modes: Readonly<Record<Suffix, number>> = { key: 0o600, token: 0o600, crt: 0o644, pub: 0o644 };

/** A directory of files named `NAME.key`, `NAME.crt` and so on. Files appear whole, and only certificates are ever replaced. */
export class KeyDirectory {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  pathOf(name: string, suffix: Suffix): string {
    return join(this.#path, `${name}.${suffix}`);
  }

  has(name: string, suffix: Suffix): boolean {
    return lstatSync(this.pathOf(name, suffix), { throwIfNoEntry: false }) !== undefined;
  }

  checkUnused(name: string, advice: string): void {
    const found = (['key', 'crt', 'pub'] as const).find((suffix) => this.has(name, suffix));
    if (found !== undefined)
      throw new CommandFailure(
        `${this.pathOf(name, found)} already exists, and nothing was written: ${advice}`,
      );
  }

  /** Returns a key and its certificate. The file may hold other certificates, as a CA's does during a rotation. */
  read(name: string): { readonly key: KeyObject; readonly certificate: X509Certificate } {
    const key = this.#parse(name, 'key', createPrivateKey);
    const certificate = this.#parse(name, 'crt', certificatesIn).find((each) => each.checkPrivateKey(key));
    if (certificate !== undefined) return { key, certificate };
    throw new CommandFailure(
      `${this.pathOf(name, 'crt')} has no certificate for ${this.pathOf(name, 'key')}: restore the matching file`,
    );
  }

  /** Whether `ca.crt` has a CA that is newer than the one with the key, or as new and added later. */
  hasNewerAuthority(): boolean {
    const { certificate: own } = this.read('ca');
    const newest = this.#parse('ca', 'crt', certificatesIn)
      .filter(({ ca }) => ca)
      .toSorted((left, right) => left.validFromDate.getTime() - right.validFromDate.getTime())
      .at(-1);
    return newest?.publicKey.equals(own.publicKey) === false;
  }

  /** The names of the store and client certificates that the CA with the key has not signed, as during its rotation. */
  namesOfOtherAuthorities(): string[] {
    const { publicKey } = this.read('ca').certificate;
    const isOfOther = (name: string): boolean => {
      try {
        const [first] = this.#parse(name, 'crt', certificatesIn);
        return (
          first?.ca === false &&
          /\bURI:flotilla:/.test(first.subjectAltName ?? '') &&
          !first.verify(publicKey)
        );
      } catch {
        // The directory can have unrelated files.
        return false;
      }
    };
    return readdirSync(this.#path)
      .flatMap((file) => /^(.+)\.crt$/.exec(file)?.[1] ?? [])
      .filter(isOfOther)
      .sort();
  }

  createKey(name: string, key: KeyObject): void {
    this.create(name, 'key', key.export({ type: 'pkcs8', format: 'pem' }).toString());
  }

  createPublicKey(name: string, key: KeyObject): void {
    this.create(name, 'pub', createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString());
  }

  /** Fails if the file exists. */
  create(name: string, suffix: Suffix, text: string): void {
    this.#write(name, suffix, text, linkSync);
  }

  writeCertificate(name: string, pem: string): void {
    this.#write(name, 'crt', pem, renameSync);
  }

  #write(name: string, suffix: Suffix, text: string, publish: (from: string, to: string) => void): void {
    mkdirSync(this.#path, { recursive: true, mode: 0o700 });
    ignoreInGit(this.#path);
    const path = this.pathOf(name, suffix);
    const temporary = join(this.#path, `.${randomUUID()}.tmp`);
    try {
      usingFile(path, () => {
        writeFileSync(temporary, text, { flag: 'wx', mode: modes[suffix], flush: true });
        publish(temporary, path);
      });
    } finally {
      if (existsSync(temporary)) rmSync(temporary);
    }
  }

  #parse<T>(name: string, suffix: Suffix, parse: (pem: string) => T): T {
    const path = this.pathOf(name, suffix);
    const pem = normalizePem(readTextFile(path));
    try {
      return parse(pem);
    } catch (cause) {
      throw new CommandFailure(
        `${path} cannot be read (${(cause as Error).message}): it must be unencrypted PEM`,
      );
    }
  }
}

function certificatesIn(pem: string): X509Certificate[] {
  return certificateBlocks(pem).map((block) => new X509Certificate(block));
}
