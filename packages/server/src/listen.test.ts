import { UsageError } from '@flotilla/base';
import type { Listener, Network } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { openListener, withIpv4Fallback } from './listen.ts';

/** Listens on a network where IPv6 addresses fail with `cause`. */
async function listenOn(wanted: string, cause?: string): Promise<string> {
  const listen: Network['listen'] = (address, _accept, done) => {
    if (cause !== undefined && address.startsWith('[')) done({ failure: new UsageError(cause, { cause }) });
    else done({ listener: { address } as Listener });
  };
  return (await openListener({ listen }, wanted, () => undefined)).address;
}

test('the IPv6 wildcard falls back to IPv4 only on a kernel without IPv6', async () => {
  expect(await listenOn('[::]:7401')).toBe('[::]:7401');
  expect(await listenOn('[::]:7401', 'EAFNOSUPPORT')).toBe('0.0.0.0:7401');
  await expect(listenOn('[::]:7401', 'EADDRINUSE')).rejects.toThrow('EADDRINUSE');
});

test('the fallback also recognizes the error of a plain socket, as the gateway has', async () => {
  const open = async (address: string): Promise<string> => {
    if (address.startsWith('[')) throw Object.assign(new Error('listen'), { code: 'EAFNOSUPPORT' });
    return address;
  };
  expect(await withIpv4Fallback('[::]:6379', open)).toBe('0.0.0.0:6379');
});

test('a specific IPv6 address never falls back to a wildcard', async () => {
  await expect(listenOn('[::1]:7401', 'EAFNOSUPPORT')).rejects.toThrow('EAFNOSUPPORT');
});
