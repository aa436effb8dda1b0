import type { CommandSpec, Context } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { finalizeUpgrade } from '../upgrade/finalize.ts';
import { upgradeHeadline, upgradeLines } from '../upgrade/text.ts';

async function showStatus({ output, database }: Context): Promise<void> {
  const status = await (await database()).upgradeStatus();
  if (output.json) await output.value(status);
  else for (const line of upgradeLines(status)) await output.line(line);
}

async function finalize({ output, database }: Context): Promise<void> {
  const status = await finalizeUpgrade(await database(), (text) => {
    if (!output.json) output.note(text);
  });
  await (output.json ? output.value(status) : output.line(upgradeHeadline(status)));
}

export const upgradeCommand: CommandSpec = {
  usage: 'upgrade <action>',
  summary: 'status: show the state of a rolling upgrade; finalize: switch to the new format (irreversible)',
  examples: ['upgrade status', 'upgrade finalize'],
  async run(context, [action]) {
    if (action === 'status') await showStatus(context);
    else if (action === 'finalize') await finalize(context);
    else throw new CommandFailure(`unknown action "${action}": use upgrade status or upgrade finalize`);
  },
};
