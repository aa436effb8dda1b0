import { createPrivateKey } from 'node:crypto';
import { TlsIdentity } from '@flotilla/transport';
import { beforeAll, describe, expect, test } from 'vitest';
import { Authority, type IssuedCertificate } from './certificates.ts';

describe('TlsIdentity', () => {
  let authority: Authority;
  let issued: IssuedCertificate;
  beforeAll(async () => {
    authority = await Authority.make();
    issued = await authority.issue(['flotilla://c1/store/s1'], { days: 10 });
  });

  test('reports the name and expiry of its certificate', async () => {
    const { name, expiresAtMs } = new TlsIdentity({ ca: authority.ca, ...issued });
    expect(name).toEqual({ cluster: 'c1', role: 'store', id: 's1' });
    expect(Math.round((expiresAtMs - Date.now()) / 86_400_000)).toBe(10);
  });

  test.each<[string, (pem: string) => string]>([
    ['indented', (pem) => pem.replace(/^/gm, '    ')],
    ['on one line', (pem) => pem.replaceAll('\n', '')],
    ['folded by YAML', (pem) => pem.replaceAll('\n', ' ')],
    ['a JSON string', (pem) => JSON.stringify(pem.replaceAll('\n', '\r\n'))],
  ])('reads PEM text that is %s', (_, change) => {
    const { ca, cert } = new TlsIdentity({ ca: authority.ca, ...issued }).options;
    const changed = { ca: change(authority.ca), cert: change(issued.cert), key: change(issued.key) };
    expect(new TlsIdentity(changed).options).toMatchObject({ ca, cert });
  });

  test('trusts several CAs during a CA rotation', async () => {
    const next = await Authority.make('the next authority');
    const renewed = await next.issue(['flotilla://c1/store/s1']);
    for (const each of [issued, renewed]) {
      expect(new TlsIdentity({ ca: `${authority.ca}\n${next.ca}`, ...each }).name?.id).toBe('s1');
    }
  });

  test('rejects invalid or mismatched material with the reason', async () => {
    const { ca } = authority;
    const other = await Authority.make('another one');
    const { key: otherKey } = await authority.issue(['flotilla://c1/store/s1']);
    const encryption = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'x' } as const;
    const encrypted = createPrivateKey(issued.key).export(encryption).toString();
    const wrong: readonly (readonly [Partial<IssuedCertificate> & { readonly ca?: string }, RegExp])[] = [
      [{ ca: 'x' }, /^the CA certificate is not in PEM form/],
      [{ ca: ca.replace(/\n.{20}/, '\n!') }, /^the CA certificate cannot be read/],
      [{ cert: issued.key }, /^the certificate is not in PEM form/],
      [{ key: otherKey }, /^the key cannot be used with the certificate: .*mismatch/],
      [{ key: encrypted }, /^the key must be an unencrypted private key in PEM form/],
      [{ key: issued.cert }, /^the key must be an unencrypted private key in PEM form/],
      [{ ca: other.ca }, /^the certificate was not issued by the configured CA.*complete the chain/],
      [{ cert: ca }, /^the certificate has no valid identity: .* and has none$/],
      [await authority.issue(['https://example']), /and has URI:https:\/\/example$/],
      [await authority.issue(['flotilla://c/store/a', 'flotilla://c/store/b']), /needs exactly one URI/],
      [
        await authority.issue(['flotilla://c1/store/s1'], { mayIssue: true }),
        /^the certificate is a CA certificate/,
      ],
    ];
    for (const [change, message] of wrong) {
      expect(() => new TlsIdentity({ ca, ...issued, ...change })).toThrow(message);
    }
    expect(() => new TlsIdentity({ ca, cert: issued.cert })).toThrow(/provide both or neither/);
  });
});
