import { BackupError } from '../backup/backup-error.ts';
import { readManifest } from '../backup/manifest.ts';
import { isProvenDemoted, observeActivity } from '../backup/succession/activity.ts';
import { mayBeReplaced, replacementText, stateOf } from '../backup/succession/state.ts';
import { archiversBackup, findPrimary } from '../backup/succession/takeover.ts';
import type { StandbyCluster } from './cluster.ts';
import type { PromoteOptions, PromotionPlan } from './types.ts';

type Observation = Pick<PromotionPlan, 'activity' | 'isSigned'>;

/** Observes the standby's primary, or the last successor of that. An unusable destination shows nothing. */
export async function observePrimary(
  cluster: StandbyCluster,
  plan: PromotionPlan,
  options: PromoteOptions,
): Promise<Observation> {
  // Each further call would wait for a destination that is lost.
  if (plan.problem?.reason === 'storage') return {};
  return observe(cluster, plan, options).catch((error: unknown) => {
    if (!(error instanceof BackupError)) throw error;
    options.onWarning?.(`the destination does not show whether the primary runs: ${error.message}`);
    return {};
  });
}

async function observe(
  cluster: StandbyCluster,
  { sourceClusterId: sourceId, isLossless }: PromotionPlan,
  { from: store, signKey, verifyKey, onWait }: PromoteOptions,
): Promise<Observation> {
  const { clusterId: successorId, ports } = cluster.core;
  const waiting = { wallMs: () => ports.clock.wallMs(), sleep: (ms: number) => cluster.sleep(ms), onWait };
  const request = { store, sourceId, successorId, signKey, verifyKey, ...waiting };
  const { records, entries, period, backups, hasTakenOver } = await findPrimary(request);
  const { clusterId } = records;
  const latest = await archiversBackup(store, backups);
  // The destination of the standby's primary has points. This may be one for its nightly backups.
  if (latest === undefined && !hasTakenOver) return {};
  const isSigned = latest && (await readManifest(store, latest.id)).signature !== undefined;
  const state = stateOf(entries, period);
  // A planned switch must not wait. The only recorded successor here is the standby itself.
  if (isLossless || state.kind === 'replaced' || (await isProvenDemoted(store, clusterId, state)))
    return {
      isSigned,
      activity: {
        kind: 'silent',
        text: `cluster ${clusterId} is ${state.kind}`,
        isDemoted: state.kind === 'demoted',
      },
    };
  const { kind, text } = await observeActivity(store, clusterId, waiting);
  const doubt = mayBeReplaced(state)
    ? replacementText(clusterId, state)
    : latest === undefined && `cluster ${clusterId} has taken over, and does not archive to this destination`;
  return {
    isSigned,
    activity: kind === 'silent' && doubt ? { kind: 'unproven', text: doubt } : { kind, text },
  };
}
