import { formatList, planPlacement, shell } from '@flotilla/base';
import {
  bestReceivers,
  domainWithQuorum,
  holdsOnlyReadReplicas,
  levelsOf,
  receivers,
  votingRegions,
} from '@flotilla/base/internal/store-choice';
import { policyOf } from '@flotilla/controller';
import { type FindingContext, formatGroups } from './context.ts';
import { locatedStores, locatedVoters } from './located-stores.ts';
import { findInPlacementPolicies } from './placement-policy.ts';
import { findInPlacedPrefixes } from './prefixes.ts';

/** Finds groups that would not survive the loss of one node, zone or region, and stores that cannot be checked. */
export function findInPlacement(context: FindingContext): void {
  findInPlacementPolicies(context);
  findInPlacedPrefixes(context);
  concentratedQuorums(context);
  missingZones(context);
}

/** Reports each domain once, with a command for the first of its groups that can be repaired. */
function concentratedQuorums(context: FindingContext): void {
  const { config, addProblem } = context;
  const stores = locatedStores(context);
  const regions = votingRegions(stores.filter(({ draining }) => !draining));
  const located = locatedVoters(context, stores);
  const found = new Map<string, { gids: number[]; stores: Set<string>; command: string }>();
  for (const { gid, bytes } of context.groups) {
    const [policy, voters] = [policyOf(config, gid), located.get(gid) ?? []];
    // The store that is down has its own finding, and the group needs its other replicas meanwhile.
    if (voters.some(({ isUp }) => !isUp)) continue;
    const levels = levelsOf(policy, regions);
    const domain = domainWithQuorum(levels, voters);
    if (domain === undefined) continue;
    const finding = found.getOrInsertComputed(domain.name, () => ({
      gids: [],
      stores: new Set(),
      command: '',
    }));
    finding.gids.push(gid);
    for (const storeId of domain.stores) finding.stores.add(storeId);
    if (finding.command !== '') continue;
    const from = domain.stores.at(-1) ?? '';
    const fitting = receivers(stores, bytes).filter((store) => !holdsOnlyReadReplicas(store));
    const [to] = bestReceivers({ policy, voters }, from, fitting);
    if (to === undefined) continue;
    const required = levels.slice(0, levels.indexOf(domain.level) + 1);
    if (!domainWithQuorum(required, [...voters.filter(({ storeId }) => storeId !== from), to])) {
      finding.command = shell`flotilla replace ${gid} --from ${from} --to ${to.storeId}`;
      continue;
    }
    // Like `scale`, this treats all stores with voters alike.
    const usable = [...voters, ...fitting].map((store) => ({ ...store, hasReadReplicas: false }));
    if (!domainWithQuorum(required, planPlacement(policy, [], usable, voters.length) ?? voters))
      finding.command = 'flotilla scale';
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
