import { shell } from '@flotilla/base';
import type { ClusterConfig, StatusProblem } from '@flotilla/wire';
import { hasDrillData } from '@flotilla/wire/internal/cluster-role';

/** The findings of a drill cluster and of a demoted cluster. Each has one action, whose cluster ID makes another site refuse it. */

export function drillFinding(clusterId: string): StatusProblem {
  return {
    severity: 'warning',
    code: 'drill',
    what: 'this is a drill cluster',
    evidence:
      'it was promoted with a possible loss, and without a takeover. Applications that list both sites ignore it, it no longer follows, and its archiver makes no backups. Only a takeover makes it the primary',
    next: 'close it when the drill is over',
    command: shell`flotilla standby demote --force --cluster-id ${clusterId}`,
  };
}

function causeOf(
  config: ClusterConfig,
  clusterId: string,
): Pick<StatusProblem, 'what' | 'evidence' | 'next'> {
  const { cause, successorId } = config.extensions?.demotion ?? {};
  const resync = (flags = ''): string =>
    `\`${shell`flotilla standby resync DEST --cluster-id ${clusterId}`}${flags}\``;
  if (hasDrillData(config))
    return {
      what: 'this cluster is demoted after a drill',
      evidence: 'its archiver stores none of its writes',
      next: `delete its data, with the writes of the drill, and make it a standby again: ${resync(' --primary PRIMARY_ID --accept-loss')}`,
    };
  switch (cause) {
    case 'switch':
      return {
        what: 'this cluster is demoted for a planned switch',
        evidence: 'its archiver has seen no promotion yet',
        next: 'run `flotilla standby promote DEST --plan` at the site of the standby, and then the command that it prints',
      };
    case 'replaced':
      return {
        what: `this cluster is demoted, because cluster ${successorId} has replaced it`,
        evidence: 'the destination records the takeover',
        next: `replace its data, and make it a standby of that cluster: ${resync()}`,
      };
    case 'forced':
      return {
        what: 'this cluster is demoted, because it was closed by force',
        evidence: 'its last writes may be in no restore point',
        next: `replace its data, and make it a standby of the cluster that serves: ${resync(' --primary PRIMARY_ID')}`,
      };
    case undefined:
      return {
        what: 'this cluster is demoted',
        evidence: 'only commands of version 0.8.0 or later record the cause, and only in format 7',
        next: `once another cluster has been promoted, replace the data of this one, and make it a standby: ${resync()}`,
      };
  }
}

/** The stores do not know the destination, so the finding has no complete command. */
export function demotedFinding(config: ClusterConfig, clusterId: string): StatusProblem {
  return { severity: 'critical', code: 'demoted', command: '', ...causeOf(config, clusterId) };
}
