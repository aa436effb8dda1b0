import type { ClusterConfig, MembershipChanges } from '@flotilla/wire';

export function membershipChanges({ controller, groups, shards, stores }: ClusterConfig): MembershipChanges {
  // A move's ID is the number of the config that ordered it, as is the incarnation of a group.
  const moves = new Set(shards.map(({ intent }) => intent && `${intent.target} ${intent.moveId}`));
  return {
    joining: groups
      .filter(({ gid, incarnation, leaving }) => !leaving && moves.has(`${gid} ${incarnation}`))
      .map(({ gid }) => gid),
    leaving: groups.filter(({ leaving }) => leaving).map(({ gid }) => gid),
    replicas: [controller, ...groups].flatMap(({ gid, replicas, change }) => {
      if (change === undefined) return [];
      const from = replicas.find(({ raftId }) => raftId === change.remove)?.storeId ?? '';
      return [{ gid, from, to: change.add.storeId, isCancelling: change.cancelling }];
    }),
    draining: stores.filter(({ draining }) => draining).map(({ storeId }) => storeId),
  };
}
