import type { ClusterStatus, Db, StatusProblem } from '@flotilla/client';
import { withoutAdvice } from '../../cluster/scale/advice.ts';

type Admin = Pick<Db['admin'], 'config'>;

const TURN_ON = 'flotilla policy --auto on';

/** Reports an upgraded cluster that does not balance automatically. */
export async function balancingAdvice(
  admin: Admin,
  status: ClusterStatus,
): Promise<readonly StatusProblem[]> {
  const groups = status.groups.filter(({ gid }) => gid !== 0);
  const voters = new Set(groups.flatMap(({ replicas }) => replicas.map(({ storeId }) => storeId)));
  if (status.health !== 'healthy' || Math.min(groups.length, voters.size) < 2) return [];
  if (status.moves.length > 0 || status.problems.some(({ command }) => command === TURN_ON)) return [];
  const config = await admin.config().catch(withoutAdvice);
  if (config === undefined || config.policy.auto) return [];
  // In a cluster that started with balancing, an operator has turned it off.
  if ((await admin.config(1).catch(withoutAdvice))?.policy.auto !== false) return [];
  return [
    {
      severity: 'advice',
      what: 'automatic rebalancing is off',
      evidence: 'it is on in new clusters, but an upgraded cluster keeps its setting',
      next: 'turn it on, so that the cluster removes hot spots by itself',
      command: TURN_ON,
    },
  ];
}
