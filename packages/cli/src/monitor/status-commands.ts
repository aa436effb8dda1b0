import { quote } from '@flotilla/base';
import type { ClusterStatus } from '@flotilla/client';
import { parseDuration } from '@flotilla/server/texts';
import { scaleAdvice } from '../cluster/scale/advice.ts';
import { type CommandSpec, type Context, defineCommand } from '../framework/command-spec.ts';
import { CommandFailure, ExitCode, QuietExit } from '../framework/failure.ts';
import { untilSignal } from '../framework/signals/until-signal.ts';
import { backupAdvice } from './health/backup-advice.ts';
import { balancingAdvice } from './health/balancing-advice.ts';
import { contentionAdvice } from './health/contended-keys.ts';
import { doctorLines } from './health/doctor-text.ts';
import { hotShardAdvice } from './health/hot-shard.ts';
import { pinAdvice } from './health/pin-advice.ts';
import { exitCodes, statusLines } from './health/status-text.ts';
import { topLines } from './health/top-text.ts';
import { type TopSource, watchTop } from './health/watch-top.ts';
import { tagJson, tagLines } from './usage/tag-text.ts';

/** Commands that report cluster health. */

function exitAs({ health }: Pick<ClusterStatus, 'health'>): void {
  if (exitCodes[health] !== ExitCode.done) throw new QuietExit(exitCodes[health]);
}

const status = defineCommand({
  usage: 'status',
  summary: 'show cluster health, stores and groups; exits 2 if degraded, 3 if unavailable',
  examples: ['status', 'status --json'],
  async run(context) {
    const { output } = context;
    const database = await context.database();
    const { checkedStatus } = await import('./health/checked-status.ts');
    const found = await checkedStatus(context, database);
    if (output.json) await output.value(found);
    else for (const line of statusLines(found)) await output.line(line);
    exitAs(found);
  },
});

const doctor = defineCommand({
  usage: 'doctor',
  summary: 'diagnose problems and suggest fixes',
  examples: ['doctor', 'doctor --json'],
  async run(context) {
    const { output } = context;
    const database = await context.database();
    const { checkedStatus } = await import('./health/checked-status.ts');
    const cluster = await checkedStatus(context, database);
    const advice = await hotShardAdvice(cluster, (shard) => database.admin.sampleKeys(shard));
    // The other findings do not depend on this call.
    const contended = await database.admin.contendedKeys().catch(() => []);
    const { ownExpiryProblems } = await import('../framework/own-expiry.ts');
    const own = ownExpiryProblems(context.globals.access);
    const found = {
      ...cluster,
      problems: [
        ...cluster.problems,
        ...own,
        ...advice,
        ...(await balancingAdvice(database.admin, cluster)),
        ...(await pinAdvice(database.admin, cluster)),
        ...contentionAdvice(contended),
        ...(await scaleAdvice(database, cluster)),
        ...(await backupAdvice(database, cluster)),
      ],
    };
    if (output.json) for (const problem of found.problems) await output.value(problem);
    else for (const line of doctorLines(found)) await output.line(line);
    exitAs(found);
  },
});

const INTERVAL_MS_MIN = 100;
/** A timer with a longer delay fires immediately. */
const INTERVAL_MS_MAX = 2 ** 31 - 1;

function intervalOf(text: string): number {
  const ms = parseDuration(text);
  if (ms > INTERVAL_MS_MAX)
    throw new CommandFailure(`--interval: ${quote(text)} is too long: use 24d or less`);
  if (ms >= INTERVAL_MS_MIN) return ms;
  throw new CommandFailure(`--interval: ${quote(text)} is too short: use ${INTERVAL_MS_MIN}ms or more`);
}

/** What `top` polls, and how it prints that. */
interface TopView<T> extends Pick<TopSource<T>, 'lines'> {
  readonly poll: (options: { readonly signal?: AbortSignal }) => Promise<T>;
  readonly json: (value: T) => object;
}

async function showTop<T>({ output }: Context, intervalMs: number, view: TopView<T>): Promise<void> {
  const { terminal, json } = output;
  const { lines } = view;
  if (terminal === undefined && !json) {
    // The output is redirected, so print once.
    const size = { columns: Number.POSITIVE_INFINITY, rows: Number.POSITIVE_INFINITY };
    for (const line of lines(await view.poll({}), size, '')) await output.line(line);
    return;
  }
  await untilSignal((signal) =>
    watchTop(
      { signal, poll: () => view.poll({ signal }), lines, intervalMs, isOutputOpen: () => !output.closed },
      terminal ??
        (async (found) => {
          await output.value({ atMs: Date.now(), ...view.json(found) });
          await output.flush();
        }),
    ),
  );
}

const top = defineCommand({
  usage: 'top',
  summary: 'monitor stores, users, groups and the busiest shards or tags; with --json, one line per refresh',
  examples: ['top', 'top --tags --interval 5s --json'],
  flags: {
    interval: ['--interval <time>', 'refresh interval', { default: '1s', parse: intervalOf }],
    tags: ['--tags', 'show the busiest hash tags, with their rates and latency'],
  },
  async run(context, _args, { interval, tags }) {
    const { admin } = await context.database();
    await (tags
      ? showTop(context, interval, { poll: (call) => admin.tagLoad(call), lines: tagLines, json: tagJson })
      : showTop(context, interval, {
          poll: (call) => admin.status(call),
          lines: topLines,
          json: (all) => all,
        }));
  },
});

export const healthCommands: readonly CommandSpec[] = [status, top, doctor];
