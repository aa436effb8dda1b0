import { resolve } from 'node:path';
import type { ChangeResult, Db } from '@flotilla/client';
import { warnOfPath } from '@flotilla/server/internal/path-mistakes';
import { parseS3Location } from '@flotilla/server/objects';
import { resolvePath } from '@flotilla/server/texts';
import type { Context } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode, QuietExit } from '../../framework/failure.ts';
import type { TierOptions } from './flags.ts';
import { followPass } from './follow-pass.ts';
import { problemsOf, statusLines, totalsOf, totalsText } from './status-text.ts';
import { reportColdValues, VERIFY_TIMEOUT_MS } from './verify-cold.ts';

/** The actions of `flotilla tier`. */

type Action = (context: Context, argument: string, options: TierOptions) => Promise<void>;
type Change = (admin: Db['admin'], options: { readonly plan: boolean }) => Promise<ChangeResult>;

/** `init` waits for the destination, and `recall` for a scan that measures the values. */
const CHECK_TIMEOUT_MS = 30_000;

/** The stores compare destinations as text, and have their own working directories. */
function destinationOf(text: string): string {
  const s3 = parseS3Location(text, 'destination');
  return s3 === undefined ? resolve(resolvePath(text)) : `s3://${s3.bucket}/${s3.prefix}`.slice(0, -1);
}

async function change(
  context: Context,
  options: TierOptions,
  send: Change,
  { collects = false, timeoutMs }: { readonly collects?: boolean; readonly timeoutMs?: number } = {},
): Promise<void> {
  const { output, globals } = context;
  const { plan } = options;
  const database = await context.database(globals.timeoutGiven ? undefined : timeoutMs);
  const { configNumber, changed, message } = await send(database.admin, { plan });
  if (!output.json) for (const line of message.split('\n')) await output.line(plan ? `plan: ${line}` : line);
  await output.flush();
  const waits = options.wait && !plan;
  const status = waits ? await followPass(database, output, { run: configNumber, collects }) : undefined;
  if (output.json) await output.value({ configNumber, changed, message, ...(status && totalsOf(status)) });
  else if (status !== undefined) await output.line(`finished: ${totalsText(status)}`);
}

const init: Action = (context, text, options) => {
  const destination = destinationOf(text);
  warnOfPath(destination, (message) => context.output.warn(message));
  const send: Change = (admin, planned) => admin.tierInit(destination, planned);
  return change(context, options, send, { timeoutMs: CHECK_TIMEOUT_MS });
};

const set: Action = (context, prefix, options) => {
  if (options.after === undefined)
    throw new CommandFailure('tier set needs the age at which values are offloaded, like --after 30d');
  const afterMs = Math.ceil(options.after);
  return change(context, options, (admin, planned) => admin.tierSet(prefix, afterMs, planned));
};

const unset: Action = (context, prefix, options) =>
  change(context, options, (admin, planned) => admin.tierUnset(prefix, planned));

const run: Action = (context, _, options) =>
  change(context, options, (admin, planned) => admin.tierRun(planned), { collects: true });

/** It always waits, because the destination has the only copy of a value until the pass has finished. */
const recall: Action = (context, prefix, options) =>
  change(context, { ...options, wait: true }, (admin, planned) => admin.tierRecall(prefix, planned), {
    timeoutMs: CHECK_TIMEOUT_MS,
  });

/** A recovery may have revived stubs whose objects are gone. They are reported first, but do not prevent the change. */
const takeOver: Action = async (context, _, options) => {
  const { admin } = await context.database(context.globals.timeoutGiven ? undefined : VERIFY_TIMEOUT_MS);
  const { changed } = await admin.tierTakeOver({ plan: true });
  const exitCode = changed ? await reportColdValues(context, undefined) : ExitCode.done;
  if (exitCode === ExitCode.unavailable)
    throw new CommandFailure(
      'the destination was not taken over, because the check did not finish: try again',
      exitCode,
      'FLOTILLA_UNAVAILABLE',
      { retry: 'backoff', outcome: 'not-applied' },
    );
  await change(context, options, (_admin, planned) => admin.tierTakeOver(planned));
  if (exitCode !== ExitCode.done) throw new QuietExit(exitCode);
};

const status: Action = async (context) => {
  const { output } = context;
  const found = await (await context.database()).admin.tierStatus();
  if (output.json) {
    const { destination = null, collection = null } = found;
    const rules = found.rules.map(({ prefix, afterMs = null }) => ({ prefix, afterMs }));
    await output.value({ ...found, destination, rules, collection, ...totalsOf(found) });
  } else {
    for (const line of statusLines(found, Date.now())) await output.line(line);
  }
  if (problemsOf(found).length > 0) throw new QuietExit(ExitCode.degraded);
};

export const tierActions: Readonly<
  Record<'init' | 'set' | 'unset' | 'run' | 'recall' | 'take-over' | 'status', Action>
> = {
  init,
  set,
  unset,
  run,
  recall,
  'take-over': takeOver,
  status,
};
