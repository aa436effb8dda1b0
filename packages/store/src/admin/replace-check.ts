import type { StoreId } from '@flotilla/base';
import type { Replacement } from '@flotilla/controller';
import type { AdminParams, AdminReply, ClusterConfig, GroupRecord } from '@flotilla/wire';
import { failure } from './replies.ts';
import type { StoreReport } from './report.ts';

/**
 * What speaks against replacing a replica as the stores are now; undefined if nothing does. The controller decides by its
 * config alone, and cannot know who is up: a person should hear of it before, not wonder afterwards.
 */
export function replaceProblem(
  config: ClusterConfig,
  reports: ReadonlyMap<StoreId, StoreReport>,
  isConnected: (storeId: StoreId) => boolean,
  { gid, from, to }: AdminParams['replace'],
): AdminReply | undefined {
  const group = [config.controller, ...config.groups].find((each) => each.gid === gid);
  // What does not exist is refused by the controller, in its words; what is done already, it says so.
  const isMember = group?.replicas.some((place) => place.storeId === from) === true;
  if (!isMember || !config.stores.some((store) => store.storeId === to)) return undefined;
  const name = gid === 0 ? 'the controller group' : `group ${gid}`;
  if (!reports.has(to) && !isConnected(to)) {
    return failure(
      'store-down',
      `store ${to} does not answer, so it can take no replica of ${name}: start it first`,
    );
  }
  // One that is connected and gave no report in time is busy, and most likely sound.
  const isSound = (storeId: StoreId): boolean => {
    const report = reports.get(storeId);
    return report === undefined ? isConnected(storeId) : holdsSound(group, report);
  };
  const others = group.replicas.map((place) => place.storeId).filter((id) => id !== from);
  const lost = others.filter((id) => !isSound(id));
  if (from === to) {
    if (isSound(from) || isStillToCome(config, group, reports.get(from))) {
      const [code, state] = isSound(from) ? ['replica-sound', 'sound'] : ['replica-pending', 'not made yet'];
      return failure(
        code,
        `the replica of ${name} on ${from} is ${state}: only a damaged one is replaced on its own store. Name another store`,
      );
    }
    // Its data go before anything is copied, and what they hold may be all that is left.
    if (2 * (others.length - lost.length) > group.replicas.length) return undefined;
    const rest =
      lost.length === 0 ? 'has no other replica' : `has no sound replica on ${lost.join(', ')} either`;
    return failure(
      'quorum-endangered',
      `${name} ${rest}, so nobody could give the new one its data: keep the data directory of ${from}`,
    );
  }
  if (lost.length === 0 || !isSound(from)) return undefined;
  return failure(
    'quorum-endangered',
    `${name} has no sound replica on ${lost.join(', ')} now, and needs the one on ${from}: start that store, or replace ` +
      `that replica first: flotilla replace ${gid} --from ${lost[0]} --to ${to}`,
  );
}

/**
 * A further line for who drains a store: what goes to a store that is down waits there. Empty if all answer. It is no
 * refusal, since two stores that are down for good could then never be drained, each being where the other's go.
 */
export function silentTargetText(
  replacements: readonly Replacement[],
  reports: ReadonlyMap<StoreId, StoreReport>,
  isConnected: (storeId: StoreId) => boolean,
): string {
  const to = replacements.find((each) => !reports.has(each.to) && !isConnected(each.to))?.to;
  if (to === undefined) return '';
  return `\nstore ${to} does not answer, and what goes there waits for it: start it, or send all elsewhere: flotilla drain ${to}`;
}

/**
 * The store has the disk that the replica was given to, and has not heard of the group yet, or is just making it. It will
 * be sound, and a sound one never makes way for another: a replacement in its place would wait for ever.
 */
function isStillToCome(
  { stores }: ClusterConfig,
  group: GroupRecord,
  report: StoreReport | undefined,
): boolean {
  if (report === undefined) return false;
  const isThere = report.replicas.some(
    ({ gid, incarnation }) => gid === group.gid && incarnation === group.incarnation,
  );
  const place = group.replicas.find(({ storeId }) => storeId === report.storeId);
  const store = stores.find(({ storeId }) => storeId === report.storeId);
  return !isThere && place?.storeIncarnation === store?.incarnation;
}

function holdsSound({ gid, incarnation }: GroupRecord, { replicas }: StoreReport): boolean {
  const replica = replicas.find((each) => each.gid === gid && each.incarnation === incarnation);
  return replica?.broken === '';
}
