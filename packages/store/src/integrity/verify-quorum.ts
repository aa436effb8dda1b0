import type { StoreId } from '@flotilla/base';
import { type GroupRecord, readVerifyStatus } from '@flotilla/wire';
import { type IntegrityContext, quorumOf, remoteMembers } from './context.ts';
import { askPeer } from './peer-request.ts';

/** Has the other members of a group verify their replicas. `done` receives undefined if those that pass are a quorum. */
export function verifyQuorum(
  context: IntegrityContext,
  record: GroupRecord,
  run: string,
  done: (obstacle: string | undefined) => void,
): void {
  const members = remoteMembers(context, record);
  const failures: string[] = [];
  let pending = members.length;
  const poll = (store: StoreId): void => {
    askPeer(
      context,
      store,
      { method: 'verify', params: { store, run, gid: record.gid } },
      readVerifyStatus,
      (reply) => {
        if ('result' in reply && reply.result.done < reply.result.total) {
          poll(store);
          return;
        }
        if ('error' in reply) failures.push(reply.error);
        else if (reply.result.verified === 0)
          failures.push(`${store}: ${reply.result.problems[0]?.kind ?? 'no replica'}`);
        if (--pending > 0) return;
        const hasQuorum = members.length - failures.length >= quorumOf(record);
        done(hasQuorum ? undefined : `no quorum of verified replicas (${failures.sort().join('; ')})`);
      },
    );
  };
  for (const { storeId } of members) poll(storeId);
}
