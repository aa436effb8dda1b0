import { formatList } from '@flotilla/base';
import type { RecoveryPlan } from '@flotilla/server/recovery';
import { resolveDataPath } from '@flotilla/server/texts';
import { storeIdOf } from '../../framework/arguments.ts';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode, messageOf } from '../../framework/failure.ts';
import { inputName, openInput } from '../../framework/stdin.ts';
import { Progress } from '../../framework/text/progress.ts';
import { planJson, planLines } from './recovery-text.ts';

/** Recovery from a lost quorum. */

const REPORTS_BYTES_MAX = 256 * 1024 * 1024;

async function readReports(file: string, { io }: Context): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of openInput(file, io)) {
    bytes += chunk.length;
    if (bytes > REPORTS_BYTES_MAX)
      throw new CommandFailure(`${inputName(file)} is too large to be a file of reports`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/**
 * Throws if an excluded store still answers. A store that still runs has data that the recovery would discard. One
 * whose address is refused, unreachable or unknown to DNS counts as lost.
 */
async function refuseRunningStores(
  { excluded, formerClusterId }: RecoveryPlan,
  { globals }: Context,
): Promise<void> {
  const { findRunning } = await import('../../framework/running-stores.ts');
  const running = await findRunning(excluded, formerClusterId, globals.access);
  if (running === undefined) return;
  throw new CommandFailure(
    `a store or another program still answers through ${running}: stop it, and name each data directory that is left. ` +
      'A store of another cluster may keep running if you give the TLS and token options for it',
  );
}

/** A stopped survivor looks like a lost store. If it were recovered on its own machine, it would form a second cluster. */
function requireLost({ excluded }: RecoveryPlan, lost = ''): void {
  const fenced = new Set(excluded.map(({ storeId }) => storeId));
  const named = new Set(lost === '' ? [] : lost.split(',').map((id) => storeIdOf(id.trim(), '--lost')));
  const [unknown, wrong] = [[...fenced.difference(named)], [...named.difference(fenced)]];
  if (unknown.length > 0)
    throw new CommandFailure(
      `neither a directory, a report nor --lost names ${formatList(unknown)}: name only the stores whose data is lost in --lost. ` +
        'Add the directory of any other, or --reports if it is on another machine. Separate recoveries would form separate clusters',
    );
  if (wrong.length > 0)
    throw new CommandFailure(
      `--lost names ${formatList(wrong)}, which the plan does not fence: correct --lost, or leave out the directory and the report`,
    );
}

async function printPlan(plan: RecoveryPlan, { output }: Context): Promise<void> {
  if (output.json) await output.value(planJson(plan));
  else if (plan.isNeeded) for (const line of planLines(plan)) await output.line(line);
  else {
    await output.line(
      `nothing to recover: every group has a quorum once you start ${formatList(plan.survivors)}`,
    );
    await output.line(
      'this assumes that no directory is an older copy: if one is, follow docs/operations/failures.md#disk-copies',
    );
  }
  await output.flush();
}

function interrupted(error: unknown): CommandFailure {
  return new CommandFailure(
    `the recovery did not finish: ${messageOf(error)}. Remove the cause and run the same command again`,
    ExitCode.broken,
    'FLOTILLA_DATA_DIRECTORY',
    { retry: 'backoff', outcome: 'unknown' },
  );
}

export const recoverCommand = defineCommand({
  usage: 'recover <dirs...>',
  summary: 'rebuild a cluster that has lost a quorum from the data directories of its stopped survivors',
  examples: ['recover ./s1 --plan', 'recover ./s1 ./s4 --lost s2,s3,s5 --accept-data-loss'],
  flags: {
    plan: ['--plan', 'show what would be rebuilt and what may be lost; changes nothing'],
    acceptDataLoss: ['--accept-data-loss', 'carry out the plan, and fence the lost stores permanently'],
    lost: ['--lost <ids>', 'comma-separated IDs of all stores that are not survivors'],
    report: ['--report', 'print what the directories hold, for use with --reports on other machines'],
    reports: ['--reports <file>', 'the reports of all survivors, if some are elsewhere; - is standard input'],
  },
  inapplicable: (_, { acceptDataLoss }) => [
    !acceptDataLoss && [['lost'], 'without --accept-data-loss'],
    [
      ['endpoints', 'clusterId', 'timeout', 'region'],
      'to recover, which finds the cluster in the data directories',
    ],
  ],
  async run(context, args, options) {
    const { output } = context;
    if ([options.plan, options.acceptDataLoss, options.report].filter(Boolean).length !== 1) {
      throw new CommandFailure('use one of --plan, --accept-data-loss and --report; start with --plan');
    }
    const file = options.reports;
    if (options.report && file !== undefined) throw new CommandFailure('--report does not take --reports');
    const recovery = await import('@flotilla/server/recovery');
    const paths = await recovery.withProcessDirectories(args.map((path) => resolveDataPath(path)));
    const progress = new Progress(output, 'replicas');
    const onProgress = (done: number, total: number): void => progress.update(done, total, done);
    if (options.report) {
      for (const path of paths) {
        const report = await recovery.reportDirectory(path, onProgress).finally(() => progress.clear());
        await output.line(recovery.encodeReport(report));
      }
      return;
    }
    const shared =
      file === undefined
        ? undefined
        : recovery.decodeReports(await readReports(file, context), inputName(file));
    const prepared = await recovery
      .prepareRecovery(paths, shared, onProgress)
      .finally(() => progress.clear());
    const { plan, untouched, begun } = prepared;
    await printPlan(plan, context);
    if (options.plan || !plan.isNeeded) return;
    if (begun.length === 0 && untouched.length > 0) await refuseRunningStores(plan, context);
    requireLost(plan, options.lost);
    await recovery.beginRecovery(prepared);
    await recovery.finishRecovery(prepared).catch((error: unknown) => Promise.reject(interrupted(error)));
    if (output.json) await output.value({ event: 'recovered', clusterId: plan.clusterId });
    else
      await output.line(
        `recovered as cluster ${plan.clusterId}: start the survivors, and restart all clients`,
      );
  },
});
