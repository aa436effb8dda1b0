import { resolveDataPath } from '@flotilla/server/texts';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { warnOfOtherDirectories } from '../../framework/other-directories.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import { finalizeUpgrade } from './finalize.ts';
import { upgradeHeadline, upgradeLines } from './text.ts';

async function showStatus({ output, database }: Context): Promise<void> {
  const status = await (await database()).admin.upgradeStatus();
  if (output.json) await output.value(status);
  else for (const line of upgradeLines(status)) await output.line(line);
}

async function finalize({ output, database }: Context): Promise<void> {
  const status = await finalizeUpgrade((await database()).admin, (text) => {
    if (!output.json) output.note(text);
  });
  await (output.json ? output.value(status) : output.line(upgradeHeadline(status)));
}

async function rollBack({ output }: Context, directory: string): Promise<void> {
  const { reachesLog, rollBackDirectory, rollbackVersion } = await import('@flotilla/server/inspect');
  const path = resolveDataPath(directory);
  const oldestVersion = await rollbackVersion(path);
  if (!output.json) output.note(`Preparing ${path} for version ${oldestVersion}.`);
  warnOfOtherDirectories(path, output);
  const progress = new LoggedProgress(output, 'converting');
  const converted = await rollBackDirectory(
    path,
    (records, total) => progress.update(records, total, records),
    reachesLog,
  ).finally(() => progress.clear());
  if (output.json) await output.value({ directory: path, converted, oldestVersion });
  else
    await output.line(
      `${converted ? 'Converted' : 'Nothing to convert'}: version ${oldestVersion} or later can open ${path}.`,
    );
}

export const upgradeCommand = defineCommand({
  usage: 'upgrade <action> [dir]',
  summary: 'manage a rolling upgrade',
  examples: ['upgrade status', 'upgrade finalize'],
  choices: ['status', 'finalize', 'rollback'],
  actions: {
    status: { summary: 'show its progress', options: [] },
    finalize: { summary: 'enable the new formats (irreversible)', options: [] },
    rollback: { argument: '<dir>', summary: 'prepare a stopped store for the older version', options: [] },
  },
  check([action, directory]) {
    if (action === 'rollback') {
      if (directory === undefined)
        throw new CommandFailure('upgrade rollback needs the data directory of a stopped store');
    } else if (action !== 'status' && action !== 'finalize') {
      throw new CommandFailure(
        `unknown action "${action}": use upgrade status, upgrade finalize or upgrade rollback`,
      );
    } else if (directory !== undefined) {
      throw new CommandFailure(`upgrade ${action} takes no directory: select the cluster with --endpoints`);
    }
  },
  async run(context, [action, directory = '']) {
    if (action === 'rollback') await rollBack(context, directory);
    else await (action === 'status' ? showStatus : finalize)(context);
  },
});
