import { formatList, UsageError } from '@flotilla/base';
import { storedAddresses } from '@flotilla/server/internal/library-files';
import { acceptsConnection } from '@flotilla/transport';
import type { Recovery } from './rewrite.ts';

/**
 * Rejects while anything accepts a connection at the address of another node. That node may have later commands, or be
 * part of a majority, which the recovered cluster would fence. Without `peers`, the directory supplies the addresses.
 */
export async function refuseRunningMembers({ dataDir, id, peers }: Recovery): Promise<void> {
  const addresses =
    peers === undefined
      ? storedAddresses(dataDir)
      : Object.entries(peers).map(([storeId, address]) => ({ storeId, address }));
  const others = addresses.filter(({ storeId }) => storeId !== id);
  const answers = await Promise.all(others.map(({ address }) => acceptsConnection(address)));
  const running = others
    .filter((_, at) => answers[at])
    .map(({ storeId, address }) => `${storeId} at ${address}`);
  if (running.length === 0) return;
  throw new UsageError(
    `another node still answers (${formatList(running)}): stop all nodes, and compare their directories with dryRun. ` +
      'To recover a copy beside its running cluster, pass peers with the addresses of the copy',
  );
}
