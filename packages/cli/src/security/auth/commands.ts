import { quote } from '@flotilla/base';
import { printChange } from '../../cluster/config/change.ts';
import { type CommandSpec, type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { roleCommand } from './role.ts';
import { userCommand } from './user.ts';

async function showStatus({ output, database }: Context): Promise<void> {
  const identity = await (await database()).whoami();
  if (output.json) return output.value(identity);
  const { user = '(none)', roles, authEnabled } = identity;
  await output.line(
    `access control is ${authEnabled ? 'enabled' : 'disabled: every client that can connect has all rights'}`,
  );
  await output.line(`user: ${user}`);
  await output.line(`roles: ${roles.join(', ') || '(none)'}`);
}

const authCommand = defineCommand({
  usage: 'auth <action>',
  summary: "enable or disable access control; status shows its state and this client's user",
  examples: ['auth status', 'auth enable --token-file root.token'],
  choices: ['status', 'enable', 'disable'],
  async run(context, [action]) {
    if (action === 'status') return showStatus(context);
    if (action !== 'enable' && action !== 'disable')
      throw new CommandFailure(
        `unknown action ${quote(action)}: use auth status, auth enable or auth disable`,
      );
    const { auth } = (await context.database()).admin;
    await printChange(context, await auth[action](), false);
  },
});

export const authCommands: readonly CommandSpec[] = [authCommand, userCommand, roleCommand];
