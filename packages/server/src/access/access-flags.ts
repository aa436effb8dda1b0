import { resolve } from 'node:path';
import type { StoreConfig } from '../config/settings.ts';
import { replaceId } from '../launch.ts';

const files = {
  '--tls-ca': 'tlsCa',
  '--tls-cert': 'tlsCert',
  '--tls-key': 'tlsKey',
  '--token-file': 'tokenFile',
  '--recovery-token-file': 'recoveryTokenFile',
} as const;

type AccessConfig = Pick<
  StoreConfig,
  (typeof files)[keyof typeof files] | 'id' | 'insecure' | 'tlsPostQuantum' | 'allowPlaintext'
>;

/**
 * Returns this store's TLS and token flags for another store, whose own flags are unknown while it is down. A file or
 * directory that is named after this store takes the other's name. A store does not start if a file is missing.
 */
export function accessFlagsOf(
  config: AccessConfig,
  otherId: string,
): { files: Record<string, string>; others: string[] } {
  const paths = Object.entries(files).flatMap(([flag, setting]) => {
    const path = config[setting];
    return path === undefined ? [] : [[flag, replaceId(resolve(path), config.id, otherId)] as const];
  });
  const others = config.tlsPostQuantum === undefined ? [] : ['--tls-post-quantum', config.tlsPostQuantum];
  if (config.allowPlaintext !== undefined) others.push('--allow-plaintext', config.allowPlaintext);
  return { files: Object.fromEntries(paths), others: config.insecure ? [...others, '--insecure'] : others };
}
