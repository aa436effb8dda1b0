import {
  bestReplacements,
  chooseStore,
  type FailureDomain,
  formatList,
  type PlacementCandidate,
  type PlacementPolicy,
  quorumDomain,
  type StoreLocation,
} from '@flotilla/base';
import { policyOf } from '@flotilla/controller';
import { type FindingContext, formatGroups } from './context.ts';
import { locatedStores, locatedVoters } from './located-stores.ts';
import { findInPlacementPolicies } from './placement-policy.ts';

/** Finds groups that would not survive the loss of one node or zone, and stores that cannot be checked. */
export function findInPlacement(context: FindingContext): void {
  findInPlacementPolicies(context);
  concentratedQuorums(context);
  missingZones(context);
}

/** Reports each domain once, with a command for the first of its groups that can be repaired. */
function concentratedQuorums(context: FindingContext): void {
  const { config, addProblem } = context;
  const stores = locatedStores(context);
  const candidates = stores.filter(({ isUsable }) => isUsable);
  const found = new Map<string, { gids: number[]; stores: Set<string>; command: string }>();
  for (const [gid, members] of locatedVoters(context, stores)) {
    const domain = quorumDomain(members);
    if (domain === undefined) continue;
    const finding = found.get(domain.name) ?? { gids: [], stores: new Set(), command: '' };
    found.set(domain.name, finding);
    finding.gids.push(gid);
    for (const storeId of domain.stores) finding.stores.add(storeId);
    finding.command ||= replaceCommand(gid, policyOf(config, gid), domain, members, candidates);
  }
  for (const [name, { gids, stores: inside, command }] of found) {
    addProblem({
      severity: 'advice',
      what: `losing ${name} would leave ${formatGroups(gids)} without a quorum`,
      evidence: `stores ${formatList([...inside])} run there`,
      next:
        command === ''
          ? 'add stores so that three failure domains are available, then move replicas with flotilla replace'
          : 'move replicas to another failure domain',
      command,
    });
  }
}

/** Returns a replacement after which the group survives the loss of such a domain; empty if there is none. */
function replaceCommand(
  gid: number,
  policy: PlacementPolicy,
  domain: FailureDomain,
  members: readonly StoreLocation[],
  candidates: readonly PlacementCandidate[],
): string {
  const from = domain.stores.at(-1) ?? '';
  const staying = members.filter(({ storeId }) => storeId !== from);
  const unused = candidates.filter((store) => !members.includes(store));
  const to = chooseStore(bestReplacements(policy, members, from, unused), staying);
  if (to === undefined) return '';
  const after = quorumDomain([...staying, to]);
  const isBetter = after === undefined || (after.level === 'zone' && domain.level === 'node');
  return isBetter ? `flotilla replace ${gid} --from ${from} --to ${to.storeId}` : '';
}

function missingZones({ config, addProblem }: FindingContext): void {
  const without = config.stores.filter(({ zone }) => zone === '').map(({ storeId }) => storeId);
  if (without.length === 0 || without.length === config.stores.length) return;
  addProblem({
    severity: 'advice',
    what: `the zone of ${without.length === 1 ? 'store' : 'stores'} ${formatList(without)} is unknown`,
    evidence: 'other stores have a zone; placement assumes that a store without one fails independently',
    next: 'restart with --zone; on Kubernetes, look for zone-lookup-failed in the log',
    command: '',
  });
}
