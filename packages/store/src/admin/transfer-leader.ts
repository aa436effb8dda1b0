import type { StoreId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import type { FeatureContext } from '../node/context.ts';
import { failure, type Respond, success } from './replies.ts';

const TRANSFER_MS = 3_000;
const TRANSFER_POLL_MS = 20;

export function serveLeaderTransfers(context: FeatureContext): void {
  context.admin.serveAtLeader(
    'transferLeader',
    ({ gid }) => gid,
    ({ params, reply }, replica) => transferLeader(context, replica, params.store, reply),
  );
  context.admin.serveInternal('pinLeader', ({ request: { gid }, reply }) => {
    const replica = typeof gid === 'number' ? context.host.replica(gid) : undefined;
    if (replica?.isLeader === true) context.host.placement.pin(replica);
    reply(success({}));
  });
}

/** Transfers leadership of a locally led group to another store and replies with the outcome. */
function transferLeader(context: FeatureContext, replica: Replica, store: StoreId, reply: Respond): void {
  const { gid } = replica.group;
  const target = replica.membership.raftIdOn(store);
  if (target === undefined) {
    const stores = replica.members.map((place) => place.storeId).join(', ');
    const what = `store ${store} holds no replica of group ${gid}: its replicas are on ${stores}`;
    reply(failure('not-a-replica', what));
    return;
  }
  if (target === replica.raftId) {
    context.host.placement.pin(replica);
    reply(success({ leader: store }));
    return;
  }
  if (replica.membership.isReadReplica(target)) {
    const what = `store ${store} holds a read replica of group ${gid}, which cannot lead: name a voter`;
    reply(failure('not-a-replica', what));
    return;
  }
  if (!context.links.isUp(store)) {
    const what = `store ${store} is not connected to the leader of group ${gid}: start it first`;
    reply(failure('store-down', what));
    return;
  }
  context.host.transferLeader(replica, target);
  let waitedMs = 0;
  const poll = (): void => {
    const leader = replica.leaderStore();
    if (leader === store) {
      context.admin.relay.toStore(store, { internal: 'pinLeader', gid }, 0, () => {});
      reply(success({ leader }));
    } else if (waitedMs >= TRANSFER_MS) {
      const now = leader === undefined ? 'has no leader' : `is led by ${leader}`;
      const what = `group ${gid} ${now} after ${TRANSFER_MS} ms: try again`;
      reply(failure('transfer-failed', what, 'backoff'));
    } else {
      waitedMs += TRANSFER_POLL_MS;
      context.timers.set(TRANSFER_POLL_MS, poll);
    }
  };
  poll();
}
