import dns from 'node:dns/promises';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import net from 'node:net';
import { devNull } from 'node:os';
import { UsageError } from '@flotilla/base';
import { parseAddress } from '../address.ts';

/** Allows for two lost attempts to connect. */
const WAIT_MS = 5_000;
/** The errors that show that nothing listens at an address, or that no machine answers there. */
const ABSENT = ['ECONNREFUSED', 'EHOSTUNREACH', 'EHOSTDOWN', 'ENETUNREACH', 'ETIMEDOUT', 'ABORT_ERR'];
/** A machine without IPv6 reports these in place of `ENETUNREACH`. */
const NO_IPV6 = ['EAFNOSUPPORT', 'EADDRNOTAVAIL'];

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? '';
}

/** Waits as long as the resolver does, because a slow DNS server says nothing about the name. */
async function addressesOf(host: string): Promise<string[]> {
  try {
    return (await dns.lookup(host, { all: true })).map(({ address }) => address);
  } catch (error) {
    if (codeOf(error) !== 'ENOTFOUND') throw error;
    // A resolver without file descriptors also reports ENOTFOUND. In that case, this throws.
    closeSync(openSync(devNull, 'r'));
    return [];
  }
}

async function accepts(host: string, port: number): Promise<boolean> {
  const socket = net.connect({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(WAIT_MS) });
    return true;
  } catch (error) {
    const code = codeOf(error);
    if (ABSENT.includes(code) || (net.isIPv6(host) && NO_IPV6.includes(code))) return false;
    throw error;
  } finally {
    socket.destroy();
  }
}

/**
 * Whether anything accepts a TCP connection at `host:port`. It sends nothing, so the answer depends on no credentials.
 * Rejects after an error that shows neither, such as a temporary failure of DNS.
 */
export async function acceptsConnection(address: string): Promise<boolean> {
  const { host, port } = parseAddress(address);
  try {
    const answers = await Promise.all((await addressesOf(host)).map((each) => accepts(each, port)));
    return answers.includes(true);
  } catch (cause) {
    const { syscall, message } = cause as NodeJS.ErrnoException;
    const advice =
      syscall === 'getaddrinfo'
        ? `repair DNS, or add ${host} with its last IP address to /etc/hosts`
        : 'remove the cause on this machine';
    throw new UsageError(
      `cannot tell whether anything still runs at ${address} (${message}): ${advice}, and try again`,
      { address },
      { cause },
    );
  }
}
