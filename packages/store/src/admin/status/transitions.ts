import type { Replica } from '@flotilla/host';
import { TRANSITION_REPLICAS_PER_PAGE, type TransitionsPage } from '@flotilla/wire';

/** Returns a page of this store's replica transitions. `after` is the last gid of the previous page. */
export function transitionsPage(replicas: Iterable<Replica>, after: string): TransitionsPage {
  const last = after === '' ? -1 : Number(after);
  const rest = [...replicas]
    .filter(({ group }) => group.gid > last)
    .sort((left, right) => left.group.gid - right.group.gid);
  const shown = rest.slice(0, TRANSITION_REPLICAS_PER_PAGE);
  return {
    replicas: shown.map(({ group, raftId, seen }) => ({ ...group, raftId, transitions: seen.transitions })),
    next: shown.length < rest.length ? String(shown.at(-1)?.group.gid) : '',
  };
}
