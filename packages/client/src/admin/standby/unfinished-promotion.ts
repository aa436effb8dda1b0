import { BackupError } from '../backup/backup-error.ts';
import { readPointFile } from '../backup/points/point-file.ts';
import { refusal } from '../backup/restore-target.ts';
import { SuccessionRecords } from '../backup/succession/records.ts';
import { mayBeReplaced, replacementText, stateOf } from '../backup/succession/state.ts';
import type { StandbyCluster } from './cluster.ts';
import { PointFeed } from './point-feed.ts';
import { haveSameData } from './positions.ts';
import { problemOf } from './problems.ts';
import { SourceSuccession } from './source-succession.ts';
import type { PointRef, PromoteOptions, PromotionFacts } from './types.ts';
import type { PointState, StandbyView } from './view.ts';

/** Checks what has happened since a promotion was interrupted after its commit point. */

type Loss = Pick<PromotionFacts, 'isLossless' | 'finding'>;

/** Rejects if another cluster has replaced this one. Unreadable records must not prevent a promotion. */
export async function checkNotReplaced(
  { core: { clusterId } }: StandbyCluster,
  point: PointRef,
  { from, signKey, verifyKey, force }: PromoteOptions,
): Promise<void> {
  const entries = await new SuccessionRecords(from, clusterId, { signKey, verifyKey })
    .read()
    .catch((error: unknown) => {
      if (error instanceof BackupError) return [];
      throw error;
    });
  const state = stateOf(entries, { since: point.time });
  if (!mayBeReplaced(state) || (state.kind === 'unknown' && force === true)) return;
  if (state.kind === 'unknown')
    throw refusal(
      'succession-unknown',
      `${replacementText(clusterId, state)}, which is this cluster: make sure that no other cluster serves, and add --take-over --force`,
    );
  throw refusal(
    'already-promoted',
    `${replacementText(clusterId, state)}, which is this cluster, so its promotion cannot be finished: use the successor, and replace this cluster by empty stores once you have saved any writes that it has accepted. If the successor is lost, restore its backups with \`flotilla restore\``,
  );
}

/** Repeats the proof of a first run: the records end with the demotion, and no later point has other data or users. */
export async function proveLossless(
  cluster: StandbyCluster,
  view: StandbyView,
  sourceId: string,
  point: PointRef,
  options: PromoteOptions,
): Promise<Loss> {
  try {
    // An open shard no longer has the header.
    const fixed: PointState = view.point ?? {
      ...point,
      ...(await readPointFile(options.from, point.id)),
      auth: '',
    };
    const { isLossless, finding } = await new SourceSuccession(
      options,
      sourceId,
      cluster.core.clusterId,
    ).assess(fixed);
    if (!isLossless) return { isLossless, finding };
    const feed = new PointFeed(options, sourceId);
    let last = fixed;
    const take = async (state: PointState): Promise<void> => {
      last = state;
    };
    while (await feed.next(last, take)) {
      if (!haveSameData(fixed.header.shards, last.header.shards))
        return { isLossless: false, finding: `restore point ${last.id} has later writes` };
    }
    if (last.header.authSha256 === fixed.header.authSha256) return { isLossless };
    const change = `restore point ${last.id} has later changes of users or roles, which you must repeat after the promotion`;
    return { isLossless: false, finding: change };
  } catch (error) {
    const problem = problemOf(error);
    if (problem === undefined) throw error;
    return { isLossless: false, finding: problem.message };
  }
}
