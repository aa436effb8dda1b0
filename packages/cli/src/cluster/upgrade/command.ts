import { quote } from '@flotilla/base';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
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

export const upgradeCommand = defineCommand({
  usage: 'upgrade <action>',
  summary: 'manage a rolling upgrade',
  examples: ['upgrade status', 'upgrade finalize'],
  choices: ['status', 'finalize'],
  actions: {
    status: { summary: 'show its progress', options: [] },
    finalize: { summary: 'enable the new formats (irreversible)', options: [] },
  },
  check([action]) {
    if (action !== 'status' && action !== 'finalize')
      throw new CommandFailure(`unknown action ${quote(action)}: use upgrade status or upgrade finalize`);
  },
  run: (context, [action]) => (action === 'status' ? showStatus : finalize)(context),
});
