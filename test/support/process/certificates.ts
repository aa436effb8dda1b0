import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { call } from './in-process.ts';
import { temporaryDirectory } from './resources.ts';
import type { Environment } from './running.ts';

export interface Certificates {
  readonly envOf: (storeId: string) => Environment;
  /** For commands. */
  readonly flags: readonly string[];
  /** For clients. */
  readonly tls: { readonly ca: Buffer; readonly cert: Buffer; readonly key: Buffer };
}

/** Creates the certificates of three stores and a client. */
export async function createCertificates(): Promise<Certificates> {
  const directory = temporaryDirectory();
  const file = (name: string): string => join(directory, name);
  for (const line of ['ca', 'store s1 s2 s3', 'client test']) {
    const { code, err } = await call(['cert', ...line.split(' '), '--dir', directory]);
    assert.equal(code, 0, err);
  }
  const [ca, cert, key] = [file('ca.crt'), file('test.crt'), file('test.key')];
  return {
    envOf: (id) => ({
      FLOTILLA_TLS_CA: ca,
      FLOTILLA_TLS_CERT: file(`${id}.crt`),
      FLOTILLA_TLS_KEY: file(`${id}.key`),
    }),
    flags: ['--tls-ca', ca, '--tls-cert', cert, '--tls-key', key],
    tls: { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) },
  };
}
