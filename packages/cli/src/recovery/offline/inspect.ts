import { quote, shellWord } from '@flotilla/base';
import type { EntryReport, StoppedLogs, StoppedState, StoppedStore } from '@flotilla/server/inspect';
import { resolveDataPath } from '@flotilla/server/texts';
import { ownInvocation, runInForeground } from '../../child-command.ts';
import { gidOf, numberOf } from '../../framework/arguments.ts';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode, QuietExit } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { offline } from '../../framework/inapplicable-flags.ts';
import { warnOfOtherDirectories } from '../../framework/other-directories.ts';
import { discardedLines, entryJson, entryLines, logLines, replicaLines, storeLines } from './inspect-text.ts';

/**
 * Corrupt LMDB pages can crash the reader, so a child process started with this flag does the inspection and
 * prints each group as it goes. The parent reports a crash.
 */

const IN_PLACE = '--in-place';
const CORRUPTION = 'FLOTILLA_CORRUPTION';
/** Signals that indicate corruption rather than an external kill. */
const crashes: readonly (string | undefined)[] = ['SIGABRT', 'SIGBUS', 'SIGSEGV'];

interface Selection {
  readonly gid: number | undefined;
  readonly from: number;
  readonly limit: number;
  readonly withKeys: boolean;
}

function selectionOf(gid: string | undefined, options: InspectOptions): Selection {
  return {
    gid: gid === undefined ? undefined : gidOf(gid, 0),
    from: options.from,
    limit: options.limit,
    withKeys: options.keys,
  };
}

interface InspectSummary {
  readonly groups: number;
  readonly isCorrupt: boolean;
}

async function printLogs(
  { output }: Context,
  stopped: StoppedLogs,
  choice: Selection,
): Promise<InspectSummary> {
  const { entryReports, reportLog } = await import('@flotilla/server/inspect');
  let groups = 0;
  let isCorrupt = false;
  for (const log of stopped.logs(choice.gid)) {
    groups++;
    const report = reportLog(log);
    isCorrupt ||= report.damage.length > 0;
    if (output.json) await output.value(report);
    else for (const line of logLines(report)) await output.line(line);
    if (choice.gid !== undefined) await printEntries(output, entryReports(log, choice.from), choice);
    await output.flush();
  }
  return { groups, isCorrupt };
}

async function printEntries(
  output: Context['output'],
  entries: Iterable<EntryReport>,
  { limit, withKeys }: Selection,
): Promise<void> {
  const shown: EntryReport[] = [];
  let next: EntryReport | undefined;
  for (const entry of entries) {
    next = shown.length === limit ? entry : undefined;
    if (next !== undefined) break;
    shown.push(entry);
  }
  if (output.json) for (const entry of shown) await output.value(entryJson(entry, withKeys));
  else for (const line of entryLines(shown, withKeys)) await output.line(line);
  if (next !== undefined) output.note(`There are more entries: --from ${next.index} shows them.`);
}

async function printState(
  { output }: Context,
  stopped: StoppedState,
  { gid }: Selection,
): Promise<InspectSummary> {
  const { replicaReports } = await import('@flotilla/server/inspect');
  let groups = 0;
  let isCorrupt = false;
  for (const replica of replicaReports(stopped, gid)) {
    groups++;
    isCorrupt ||= replica.damage.length > 0;
    if (output.json) await output.value(replica);
    else for (const line of replicaLines(replica)) await output.line(line);
    await output.flush();
  }
  return { groups, isCorrupt };
}

async function printDiscarded(
  { output }: Context,
  directory: string,
  { gid, withKeys }: Selection,
): Promise<void> {
  const { discardedReports } = await import('@flotilla/server/internal/discarded-report');
  let isEmpty = true;
  for await (const { file, batches: all } of discardedReports(directory)) {
    isEmpty = false;
    const batches = all?.filter((batch) => gid === undefined || batch.gid === gid);
    if (output.json) {
      const shown = batches?.map((batch) => ({
        ...batch,
        entries: batch.entries.map((entry) => entryJson(entry, withKeys)),
      }));
      await output.value({ file, batches: shown });
    } else for (const line of discardedLines({ file, batches }, withKeys)) await output.line(line);
  }
  if (isEmpty) output.note('The store has no copies of discarded commits.');
}

async function inspect<S extends StoppedStore>(
  { output }: Context,
  stopped: S,
  { gid }: Selection,
  print: (stopped: S) => Promise<InspectSummary>,
): Promise<void> {
  try {
    const { identity, damage } = stopped;
    if (output.json) await output.value({ store: identity, damage });
    else for (const line of storeLines(stopped)) await output.line(line);
    await output.flush();
    const { groups, isCorrupt } = await print(stopped);
    if (isCorrupt || damage.length > 0) throw new QuietExit(ExitCode.degraded);
    if (groups === 0 && gid !== undefined) {
      throw new CommandFailure(`the store has no data for group ${gid}: omit the group ID to see all groups`);
    }
  } catch (error) {
    const { code, message } = error as Partial<CommandFailure>;
    if (code !== CORRUPTION) throw error;
    throw new CommandFailure(message ?? '', ExitCode.degraded, CORRUPTION);
  } finally {
    await stopped.close();
  }
}

const inspectFlags = {
  from: [
    '--from <index>',
    'first entry to list',
    { default: '0', parse: (text: string) => numberOf(text, 'a log index') },
  ],
  limit: [
    '--limit <count>',
    'maximum entries to list',
    { default: '100', parse: (text: string) => numberOf(text, 'a number of entries') },
  ],
  keys: ['--keys', 'show the keys in each entry'],
  inPlace: [IN_PLACE, 'inspect in this process', { hidden: true }],
} as const satisfies Flags;
type InspectOptions = OptionsOf<typeof inspectFlags>;

export const inspectCommand = defineCommand({
  usage: 'inspect <what> <dir> [gid]',
  summary: 'show the log or state of a stopped store, read-only; exits 2 on corruption',
  examples: ['inspect log ./s1', 'inspect log ./s1 1 --from 100 --json'],
  choices: ['log', 'state', 'discarded'],
  actions: {
    log: {
      argument: '<dir> [gid]',
      summary: 'check the logs; with a group ID, list its entries',
      options: ['from', 'limit', 'keys'],
    },
    state: { argument: '<dir> [gid]', summary: 'check the state of the replicas', options: [] },
    discarded: {
      argument: '<dir> [gid]',
      summary: 'list the entries of discarded commits; the store may be running',
      options: ['keys'],
    },
  },
  flags: inspectFlags,
  inapplicable: ([what, , gid]) => [
    offline('inspect'),
    what === 'log' && gid === undefined && [['from', 'limit', 'keys'], 'without a group ID'],
  ],
  async run(context, args, options) {
    const [what, directory, gid] = args;
    if (what === 'discarded')
      return printDiscarded(context, resolveDataPath(directory), selectionOf(gid, options));
    if (what !== 'log' && what !== 'state') {
      throw new CommandFailure(`cannot inspect ${quote(what)}: use inspect log, state or discarded`);
    }
    const choice = selectionOf(gid, options);
    if (options.inPlace) {
      const { openStoppedLogs, openStoppedState } = await import('@flotilla/server/inspect');
      if (what === 'log') {
        const logs = await openStoppedLogs(resolveDataPath(directory));
        await inspect(context, logs, choice, (logs) => printLogs(context, logs, choice));
      } else {
        const state = await openStoppedState(resolveDataPath(directory));
        await inspect(context, state, choice, (state) => printState(context, state, choice));
      }
      return;
    }
    warnOfOtherDirectories(resolveDataPath(directory), context.output);
    const flags = [IN_PLACE];
    if (what === 'log' && gid !== undefined)
      flags.push('--from', String(choice.from), '--limit', String(choice.limit));
    if (choice.withKeys) flags.push('--keys');
    if (context.output.json) flags.push('--json');
    const { code, signal } = await runInForeground(
      ownInvocation(['inspect', ...args.filter((word) => word !== undefined), ...flags]),
    );
    if (crashes.includes(signal)) {
      throw new CommandFailure(
        `${directory}: corrupt ${what} pages stopped the inspection. The output so far is valid; ` +
          `inspect the other groups one at a time: flotilla inspect ${what} ${shellWord(directory)} GID`,
        ExitCode.degraded,
        CORRUPTION,
      );
    }
    if (code !== 0) throw new QuietExit(code as ExitCode);
  },
});
