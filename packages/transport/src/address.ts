import { quote, UsageError } from '@flotilla/base';

export interface HostPort {
  /** The host, without the brackets of an IPv6 address. */
  readonly host: string;
  readonly port: number;
}

/** Parses `host:port` or `[ipv6]:port`. Throws `UsageError` for any other format. */
export function parseAddress(address: string): HostPort {
  const parts = /^(?:\[([0-9a-fA-F:.%]+)\]|([^\s:/?#@[\]]+)):([0-9]{1,5})$/.exec(address);
  const host = parts?.[1] ?? parts?.[2];
  const port = Number(parts?.[3]);
  if (host === undefined || port > 65_535) {
    throw new UsageError(`${quote(address)} is not an address: write host:port, for example 127.0.0.1:7401`, {
      address,
    });
  }
  return { host, port };
}

export function formatAddress(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Returns the key for per-source limits: an IPv4 address, or the /64 prefix of an IPv6 address. Returns
 * undefined for loopback, which a whole cluster and its clients, or a proxy, may share.
 */
export function senderOf(remoteAddress: string): string | undefined {
  const address = remoteAddress.replace(/^::ffff:(?=[0-9.]+$)/i, '');
  if (address === '::1' || address.startsWith('127.')) return undefined;
  if (!address.includes(':')) return address;
  const [head = '', tail = ''] = address.split('::');
  const groups = head === '' ? [] : head.split(':');
  const rest = tail === '' ? [] : tail.split(':');
  while (groups.length + rest.length < 8) groups.push('0');
  return [...groups, ...rest].slice(0, 4).join(':');
}
