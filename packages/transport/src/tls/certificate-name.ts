import { isStoreId } from '@flotilla/base';

/**
 * The identity in a certificate, given by exactly one URI among its subject alternative names:
 * `flotilla://CLUSTER/store/ID` or `flotilla://CLUSTER/client/NAME`. Common names, host names and IP
 * addresses are ignored, so a store's identity is independent of where it runs.
 */
export interface CertificateName {
  /** Chosen by the issuer. Distinguishes clusters that share a CA. */
  readonly cluster: string;
  readonly role: 'store' | 'client';
  readonly id: string;
}

const SCHEME = 'flotilla://';

/** Returns undefined if the URI has neither form. The cluster and the ID follow the syntax of store IDs. */
export function parseCertificateName(uri: string): CertificateName | undefined {
  if (!uri.startsWith(SCHEME)) return undefined;
  const [cluster = '', role, id = '', ...rest] = uri.slice(SCHEME.length).split('/');
  if (rest.length > 0 || !isStoreId(cluster) || !isStoreId(id)) return undefined;
  return role === 'store' || role === 'client' ? { cluster, role, id } : undefined;
}

export function certificateNameText({ cluster, role, id }: CertificateName): string {
  return `${SCHEME}${cluster}/${role}/${id}`;
}

/** One entry of a list of names, up to the next one. */
const ENTRY = /([A-Za-z][A-Za-z ]*):("(?:[^"\\]|\\.)*"|[^",]*)(?:, |$)/y;

/**
 * Extracts the identity from a list in Node's format: `DNS:a, URI:flotilla://c/store/s1`. Node quotes
 * ambiguous values as JSON; a valid identity never needs quotes. Returns undefined if the list is malformed
 * or does not have exactly one identity.
 */
export function certificateNameIn(alternativeNames = ''): CertificateName | undefined {
  const uris: string[] = [];
  for (ENTRY.lastIndex = 0; ENTRY.lastIndex < alternativeNames.length;) {
    const [, kind, value = ''] = ENTRY.exec(alternativeNames) ?? [];
    if (kind === undefined) return undefined;
    if (kind === 'URI' && value.startsWith(SCHEME)) uris.push(value);
  }
  return uris.length === 1 ? parseCertificateName(uris[0] as string) : undefined;
}
