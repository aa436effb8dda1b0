import type { AuthAdmin, ChangeResult } from '@flotilla/client';
import type { CommandSpec, Context } from '../command-spec.ts';
import { printChange } from '../commands/change.ts';
import { CommandFailure } from '../failure.ts';
import { tableLines } from '../text/table.ts';
import { actionOf, actions, repeated } from './arguments.ts';
import { readTokens, withNewToken } from './token-files.ts';

interface UserOptions {
  readonly role?: readonly string[];
  readonly cert?: readonly string[];
  readonly newToken?: string;
  readonly tokensFrom?: string;
  readonly tokenId?: readonly string[];
}

async function listUsers({ output }: Context, auth: AuthAdmin): Promise<void> {
  const { users } = await auth.list();
  if (output.json) {
    for (const user of users) await output.value(user);
    return;
  }
  const columns = ['USER', 'ROLES', 'CERTIFICATES', 'TOKEN IDS'].map((title) => ({ title }));
  const rows = users.map(({ name, roles, certificates, tokenIds }) => [
    name,
    ...[roles, certificates, tokenIds].map((items) => items.join(',') || '-'),
  ]);
  for (const line of tableLines(columns, rows)) await output.line(line);
}

function change(
  auth: AuthAdmin,
  action: 'add' | 'grant' | 'revoke' | 'remove',
  name: string,
  options: UserOptions,
): Promise<ChangeResult> {
  if (action === 'remove') return auth.removeUser(name);
  const { role: roles = [], cert: certificates = [], tokenId: tokenIds = [], tokensFrom, newToken } = options;
  const tokens = tokensFrom === undefined ? [] : readTokens(tokensFrom);
  if (action === 'revoke') return auth.revokeUser(name, { roles, certificates, tokens, tokenIds });
  const grant = (...created: string[]): Promise<ChangeResult> =>
    auth[`${action}User`](name, { roles, certificates, tokens: [...tokens, ...created] });
  return newToken === undefined ? grant() : withNewToken(newToken, grant);
}

export const userCommand: CommandSpec = {
  usage: 'user <action> [name]',
  summary: 'list, add or remove users; grant or revoke their roles, certificates and tokens',
  examples: ['user add root --role admin --new-token root.token', 'user list'],
  choices: actions,
  options: (command) => {
    command
      .option('--role <name>', 'admin, monitor or a role of your own; repeatable', repeated)
      .option(
        '--cert <name>',
        'the NAME of a certificate for flotilla://CLUSTER/client/NAME; repeatable',
        repeated,
      )
      .option('--new-token <file>', 'generate a token and save it in this new file')
      .option('--tokens-from <file>', 'the existing tokens in this file')
      .option('--token-id <id>', 'the token to revoke, as shown by user list; repeatable', repeated);
  },
  async run(context, args, options) {
    const { action, name } = actionOf('user', args, options, [
      'role',
      'cert',
      'newToken',
      'tokensFrom',
      'tokenId',
    ]);
    if (action === 'revoke' && options.newToken !== undefined)
      throw new CommandFailure('--new-token is for user add and user grant: revoke a token with --token-id');
    if (action !== 'revoke' && options.tokenId !== undefined)
      throw new CommandFailure('--token-id is only for user revoke');
    const file = (options as UserOptions).cert?.find((text) => /\/|\.(crt|pem)$/.test(text));
    if (file !== undefined && action !== 'revoke')
      throw new CommandFailure(
        `--cert ${file}: give the NAME in flotilla://CLUSTER/client/NAME, not a file or URI`,
      );
    const { auth } = (await context.database()).admin;
    if (action === 'list') await listUsers(context, auth);
    else await printChange(context, await change(auth, action, name, options), false);
  },
};
