import { createServer } from 'node:net';
import { CommandFailure } from '../../framework/failure.ts';

/** Checks the ports up front, for a clearer error than a store that fails to start. */
export async function checkPortsFree(addresses: readonly string[]): Promise<void> {
  const results = await Promise.all(
    addresses.map(async (address) => ({ address, code: await tryPort(address) })),
  );
  const taken = results.filter(({ code }) => code !== undefined);
  if (taken.length === 0) return;
  const list = taken.map(({ address }) => address).join(', ');
  if (taken.some(({ code }) => code === 'EADDRNOTAVAIL'))
    throw new CommandFailure(
      `cannot listen on ${list}: this machine does not have that address. Set --host to one of its addresses, or to 0.0.0.0 for all.`,
    );
  const why = taken.some(({ code }) => code === 'EADDRINUSE')
    ? 'address already in use, possibly by another flotilla dev'
    : `bind failed with ${taken[0]?.code}`;
  throw new CommandFailure(`cannot listen on ${list}: ${why}. Free the ports, or choose others with --port.`);
}

function tryPort(address: string): Promise<string | undefined> {
  const [host, port] = address.split(':');
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen({ host, port: Number(port), exclusive: true }, () =>
      server.close(() => resolve(undefined)),
    );
  });
}
