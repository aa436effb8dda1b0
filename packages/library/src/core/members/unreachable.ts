import type { PeerLinks } from '@flotilla/ports';
import { REBUILD_NODE } from '../errors.ts';

/** Names a node that is not connected, with its address and the last error. */
export function describeUnreachable(links: PeerLinks, id: string): string {
  const peer = links.peers().find(({ storeId }) => storeId === id);
  const why =
    peer?.lineageConflict?.outdated === 'self'
      ? `it refuses this node, whose data directory is an older copy. ${REBUILD_NODE}`
      : peer?.trouble || 'no answer';
  return `node ${id} at ${peer?.address ?? 'an unknown address'} (${why})`;
}

/** Whether the node has stopped by itself, and has sent its reason. */
export function hasFailed(links: PeerLinks, id: string): boolean {
  return links.peers().some(({ storeId, trouble }) => storeId === id && trouble.startsWith('it stopped: '));
}

/** The members and listed peers at whose address a node of another cluster has answered the last attempt to connect. */
export function foreignNodes(links: PeerLinks): readonly string[] {
  const foreign = links
    .peers()
    .filter(
      ({ wanted, trouble }) => wanted && /^(refused: )?(wrong-cluster|cluster-recovered)$/.test(trouble),
    );
  return foreign.map(({ storeId }) => storeId);
}
