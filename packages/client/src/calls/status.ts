import type { StoreId } from '@flotilla/base';
import type { GroupStatus, StatusPage } from '@flotilla/wire';
import type { ClientCore } from '../core/index.ts';
import { ProtocolError } from '../errors.ts';
import { type CallOptions, checkSignal, timeoutOf } from '../promise-operations.ts';
import { adminAnswer } from './admin-call.ts';

const OTHER_VIEWS_MAX = 4;
/** Enough for a store to survey peers that do not answer, directly and through relays. */
const OTHER_VIEW_MS = 2_500;

type Status = Omit<StatusPage, 'next'>;

/** The cluster as one store sees it. */
interface View {
  readonly storeId: StoreId | undefined;
  readonly status: Status;
}

/** Reads all pages from one store. Without `store`, that is any store, and another one if it fails. */
async function readView(core: ClientCore, options: CallOptions, store?: StoreId): Promise<View> {
  const first = await adminAnswer(core, 'status', { after: '' }, options, store);
  const pages = [first.result];
  for (let after = first.result.next; after !== '';) {
    const { result } = await adminAnswer(core, 'status', { after }, options, first.storeId).catch(
      (error: unknown) => {
        if (store !== undefined) throw error;
        return adminAnswer(core, 'status', { after }, options);
      },
    );
    if (result.next === after)
      throw new ProtocolError('status pagination did not advance: upgrade the stores');
    pages.push(result);
    after = result.next;
  }
  const { next: _, ...head } = first.result;
  const status = {
    ...head,
    problems: pages.flatMap((page) => page.problems),
    stores: pages.flatMap((page) => page.stores),
    groups: pages.flatMap((page) => page.groups),
    moves: pages.flatMap((page) => page.moves),
  };
  return { storeId: first.storeId, status };
}

/** For each group whose state a partition may hide, returns the voters that would know better. */
function witnessesOf({ groups, stores }: Status): StoreId[][] {
  const down = new Set(stores.filter(({ up }) => !up).map(({ storeId }) => storeId));
  const ofGroup = ({ replicas, leader }: GroupStatus): StoreId[] => {
    const voters = replicas.map(({ storeId }) => storeId);
    const silent = voters.filter((storeId) => down.has(storeId));
    if (2 * silent.length >= voters.length) return silent;
    // A leader would be connected to one of the responding quorum.
    return leader === '' && silent.length > 0 ? voters.filter((storeId) => !down.has(storeId)) : [];
  };
  return groups.map(ofGroup).filter((witnesses) => witnesses.length > 0);
}

/**
 * Returns the status of the cluster. A store cannot tell whether its peers are down or it is cut off from them. If that
 * leaves a group in doubt, the client asks other stores too, and takes the view with the fewest such groups.
 */
export async function clusterStatus(core: ClientCore, options: CallOptions): Promise<Status> {
  const { clock } = core.ports;
  const startMs = clock.monoMs();
  const first = await readView(core, options);
  const timeLeftMs = startMs + (timeoutOf(options) ?? core.settings.timeoutMs) - clock.monoMs();
  const timeout = Math.floor(Math.min(OTHER_VIEW_MS, timeLeftMs));
  let best = first.status;
  if (timeout <= 0) return best;
  const others = [...new Set(witnessesOf(best).flat())].filter((storeId) => storeId !== first.storeId);
  // The client may not have a config yet.
  for (const { storeId, address } of best.stores)
    if (others.includes(storeId)) core.links.learn(storeId, address);
  const views = await Promise.allSettled(
    others.slice(0, OTHER_VIEWS_MAX).map((storeId) => readView(core, { ...options, timeout }, storeId)),
  );
  checkSignal(options.signal);
  for (const view of views) {
    // A store with an older config does not know all groups.
    if (view.status === 'rejected' || view.value.status.configNumber < best.configNumber) continue;
    if (witnessesOf(view.value.status).length < witnessesOf(best).length) best = view.value.status;
  }
  return best;
}
