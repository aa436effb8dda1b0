import { setTimeout as sleep } from 'node:timers/promises';
import { formatList } from '@flotilla/base';
import type { ClusterStatus } from '@flotilla/client';
import { storeIdOf } from '../../framework/arguments.ts';
import { defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode } from '../../framework/failure.ts';
import type { Access } from '../../framework/globals.ts';
import { lostQuorumReport, missingQuorum, runningStore, survivingData } from './discard-check.ts';

/** The time in which a follower must receive what was committed. */
const CATCH_UP_MS = 1_000;

/** The status also shows a store as down if it runs, but its peers refuse its certificate or cannot reach it. */
async function cutOffStores(
  stores: ClusterStatus['stores'],
  clusterId: string,
  access: Access,
): Promise<string | undefined> {
  const { findRunning } = await import('../../framework/running-stores.ts');
  const running = await findRunning(stores, clusterId, access);
  return (
    running &&
    `a store or another program still answers through ${running}, although the status lacks it: check the certificates and the logs of the stores, or stop it`
  );
}

export const canDiscard = defineCommand({
  usage: 'can-discard <stores...>',
  summary: 'check that every group keeps a quorum if the data of these stores is deleted; changes nothing',
  examples: ['can-discard s3', 'can-discard s2 s3 --lost-quorum'],
  flags: {
    down: ['--down', 'also check that these stores are down'],
    lostQuorum: [
      '--lost-quorum',
      'instead check that a quorum does not answer, and that no replica answers on these stores',
    ],
  },
  async run(context, args, { down, lostQuorum }) {
    const { output } = context;
    const stores = args.flatMap((list) => list.split(',')).map((id) => storeIdOf(id.trim(), 'can-discard'));
    const { admin, clusterId } = await context.database();
    const earlier = await admin.status();
    await sleep(CATCH_UP_MS);
    const status = await admin.status();
    const known = status.stores.map(({ storeId }) => storeId);
    const unknown = stores.filter((storeId) => !known.includes(storeId));
    if (unknown.length > 0)
      throw new CommandFailure(
        `the cluster has no store ${formatList(unknown)}: its stores are ${formatList(known)}`,
      );
    const names = formatList(stores);
    const needed = lostQuorum ? survivingData(status, stores) : missingQuorum(status, stores, earlier);
    const presumedDown = status.stores.filter(
      ({ storeId, up }) => !up && (lostQuorum || (down && stores.includes(storeId))),
    );
    const reason =
      needed ??
      (down ? runningStore(status, stores) : undefined) ??
      (await cutOffStores(presumedDown, clusterId, context.globals.access));
    if (reason !== undefined)
      throw new CommandFailure(`keep the data of ${names}: ${reason}`, ExitCode.refused, 'FLOTILLA_REFUSED');
    const { result, warning } = lostQuorum
      ? lostQuorumReport(status, stores)
      : { result: `every group keeps a quorum without ${names}`, warning: undefined };
    if (output.json) await output.value({ stores, canDiscard: true, ...(warning && { warning }) });
    else await output.line(result);
    if (warning !== undefined && !output.json) output.note(`warning: ${warning}`);
  },
});
