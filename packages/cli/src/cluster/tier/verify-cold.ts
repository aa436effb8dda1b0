import { formatBytes, formatCount, plural } from '@flotilla/base';
import type { ClusterConfig, ColdCheck, Db } from '@flotilla/client';
import PQueue from 'p-queue';
import type { Context } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode, failureOf, QuietExit } from '../../framework/failure.ts';
import { jsonField, printable } from '../../framework/text/bytes.ts';
import { Progress } from '../../framework/text/progress.ts';

/** `flotilla verify --cold`. */

const SHARDS_AT_ONCE = 4;
/** One request fetches many values. */
export const VERIFY_TIMEOUT_MS = 30_000;

interface Tally {
  values: number;
  bytes: number;
  problems: number;
  lostPreviousValues: number;
  shardsDone: number;
  shardsTotal: number;
  /** Why some shards were not checked. */
  cause: string | undefined;
}

const outcomes = {
  verified: { title: 'Verified', exitCode: ExitCode.done, advice: [] },
  failed: {
    title: 'Failed',
    exitCode: ExitCode.degraded,
    advice: ['Restore these objects in the destination, or write or delete these keys.'],
  },
  incomplete: { title: 'Incomplete', exitCode: ExitCode.unavailable, advice: [] },
} as const;

/** Stops at the first outage, which would delay every other shard as well. */
async function checkShards(
  { admin }: Db,
  config: ClusterConfig,
  gid: number | undefined,
  onSlice: (problems: ColdCheck['problems'], tally: Tally) => Promise<void>,
): Promise<Tally> {
  const tally: Tally = {
    values: 0,
    bytes: 0,
    problems: 0,
    lostPreviousValues: 0,
    shardsDone: 0,
    shardsTotal: 0,
    cause: undefined,
  };
  const checkShard = async (shard: number): Promise<void> => {
    for (let cursor: Uint8Array | undefined; tally.cause === undefined;) {
      const {
        values,
        bytes,
        problems,
        lostPreviousValues = 0,
        more,
        next,
      } = await admin.verifyCold(shard, cursor);
      tally.values += values;
      tally.bytes += bytes;
      tally.problems += problems.length;
      tally.lostPreviousValues += lostPreviousValues;
      if (!more) tally.shardsDone++;
      await onSlice(problems, tally);
      if (!more) return;
      cursor = next;
    }
  };
  const queue = new PQueue({ concurrency: SHARDS_AT_ONCE });
  const taskOf = (shard: number) => async (): Promise<void> => {
    try {
      await checkShard(shard);
    } catch (error) {
      const { exitCode, report } = failureOf(error);
      if (exitCode !== ExitCode.unavailable) throw error;
      tally.cause ??= `shard ${shard}: ${report.message}`;
    }
  };
  // A split during the check gives unchecked values to a new shard.
  for (let { shards } = config, from = 0; from < shards.length; { shards } = await admin.config()) {
    const tasks = shards.flatMap(({ owner }, shard) =>
      shard >= from && owner !== 0 && (gid ?? owner) === owner ? taskOf(shard) : [],
    );
    from = shards.length;
    tally.shardsTotal += tasks.length;
    await queue.addAll(tasks).finally(() => queue.clear());
  }
  return tally;
}

export async function verifyCold(context: Context, gid: number | undefined): Promise<void> {
  const exitCode = await reportColdValues(context, gid);
  if (exitCode !== ExitCode.done) throw new QuietExit(exitCode);
}

/** Prints each lost value as it is found, because there may be millions, and then a summary. */
export async function reportColdValues(context: Context, gid: number | undefined): Promise<ExitCode> {
  const { output, globals } = context;
  const database = await context.database(globals.timeoutGiven ? undefined : VERIFY_TIMEOUT_MS);
  const config = await database.admin.config();
  if (config.extensions?.tiering === undefined)
    throw new CommandFailure('tiering is off, so there are no cold values: run verify without --cold');
  if (gid !== undefined && !config.shards.some(({ owner }) => owner !== 0 && owner === gid))
    throw new CommandFailure(`group ${gid} has no shards`);
  const progress = new Progress(output, 'values');
  const tally = await checkShards(
    database,
    config,
    gid,
    async (problems, { shardsDone, shardsTotal, values }) => {
      if (problems.length > 0) progress.clear();
      for (const { key, object, kind } of problems) {
        if (output.json) await output.value({ event: kind, ...jsonField('key', key), object });
        else await output.line(`${kind}: ${printable(key)} in ${object}`);
      }
      await output.flush();
      progress.update(shardsDone, shardsTotal, values);
    },
  ).finally(() => progress.clear());

  const { values, bytes, problems, lostPreviousValues, cause } = tally;
  const whole = cause === undefined ? 'verified' : 'incomplete';
  const result = problems > 0 ? 'failed' : whole;
  const { title, exitCode, advice } = outcomes[result];
  const lines = [
    `${title}: ${formatCount(values - problems)} of ${plural(values, 'cold value')} passed, ${formatBytes(bytes)} read`,
    ...advice,
    ...(lostPreviousValues === 0
      ? []
      : [
          `The watch history refers to ${plural(lostPreviousValues, 'lost value')}. Such events are delivered without their previous value.`,
        ]),
    ...(cause === undefined ? [] : [`Some values were not checked: ${cause}`]),
  ];
  if (output.json) await output.value({ result, values, bytes, problems, lostPreviousValues, cause });
  else for (const line of lines) await output.line(line);
  return exitCode;
}
