import { formatBytes } from '@flotilla/base';
import type { AuthAdmin, ChangeResult, RateLimits } from '@flotilla/client';
import { parseBytes, resolvePath } from '@flotilla/server/texts';
import { printChange } from '../../cluster/config/change.ts';
import { numberOf } from '../../framework/arguments.ts';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure, ExitCode, failureOf, OUTPUT } from '../../framework/failure.ts';
import { type Flags, isGiven, type OptionsOf } from '../../framework/flags.ts';
import { secretPathOf } from '../../framework/secret-path.ts';
import { tableLines } from '../../framework/text/table.ts';
import { generateToken, readTokens, withNewToken } from '../../framework/token-files.ts';
import { type Action, actions, checkAction, repeated, repeatedList } from './arguments.ts';

const userActions = [...actions, 'limit'];
const credentialOptions = ['role', 'cert', 'tokensFrom'];
const grantOptions = [...credentialOptions, 'newToken', 'tokenId'];

function limitsText({ operationsPerSecond, bytesPerSecond }: RateLimits = {}): string {
  const rates = [
    operationsPerSecond && `${operationsPerSecond} operations/s`,
    bytesPerSecond && `${formatBytes(bytesPerSecond)}/s`,
  ];
  return rates.filter(Boolean).join(', ') || '-';
}

function checkLimit(name: string | undefined, options: UserOptions): void {
  const { operations, bytes } = options;
  if (name === undefined) throw new CommandFailure('user limit needs the name of a user');
  if ((operations ?? bytes) === undefined || grantOptions.some((option) => isGiven(options, option)))
    throw new CommandFailure('user limit needs --operations, --bytes or both, and takes no grants');
}

async function limitUser(context: Context, name: string, options: UserOptions): Promise<void> {
  const limits = { operationsPerSecond: options.operations, bytesPerSecond: options.bytes };
  const { auth } = (await context.database()).admin;
  await printChange(context, await auth.limitUser(name, limits), false);
}

async function listUsers({ output }: Context, auth: AuthAdmin): Promise<void> {
  const { users } = await auth.list();
  if (output.json) {
    for (const user of users) await output.value(user);
    return;
  }
  const hasLimits = users.some(({ limits }) => limits !== undefined);
  const columns = ['USER', 'ROLES', 'CERTIFICATES', 'TOKEN IDS', ...(hasLimits ? ['LIMITS'] : [])].map(
    (title) => ({ title }),
  );
  const rows = users.map(({ name, roles, certificates, tokenIds, limits }) => [
    name,
    ...[roles, certificates, tokenIds].map((items) => items.join(',') || '-'),
    ...(hasLimits ? [limitsText(limits)] : []),
  ]);
  for (const line of tableLines(columns, rows)) await output.line(line);
}

async function change(
  auth: AuthAdmin,
  action: 'add' | 'grant' | 'revoke' | 'remove',
  name: string,
  options: UserOptions,
  created: readonly string[] = [],
): Promise<ChangeResult> {
  if (action === 'remove') return auth.removeUser(name);
  const { role: roles = [], cert: certificates = [], tokenId: tokenIds = [], tokensFrom } = options;
  const tokens = tokensFrom === undefined ? [] : readTokens(secretPathOf('--tokens-from', tokensFrom));
  if (action === 'revoke') return auth.revokeUser(name, { roles, certificates, tokens, tokenIds });
  return auth[`${action}User`](name, { roles, certificates, tokens: [...tokens, ...created] });
}

/** Prints only the token to standard output, unless the grant has certainly failed. */
async function printNewToken(
  { output }: Context,
  grant: (token: string) => Promise<ChangeResult>,
): Promise<void> {
  const token = generateToken();
  const print = (result?: ChangeResult): Promise<void> =>
    output.json ? output.value({ ...result, token }) : output.line(token);
  const result = await grant(token).catch(async (error: unknown) => {
    if (failureOf(error).report.outcome !== 'not-applied') await print();
    throw error;
  });
  await print(result);
  await output.flush();
  if (output.closed)
    throw new CommandFailure(
      `${result.message}, but the new token could not be printed and is lost: create another with flotilla user grant --new-token`,
      ExitCode.refused,
      OUTPUT,
      { retry: 'never', outcome: 'unknown' },
    );
  if (!output.json) output.note(result.message);
}

const userFlags = {
  role: [
    '--role <name>',
    'admin, monitor or a role of your own; repeatable or comma-separated',
    { collect: repeatedList },
  ],
  cert: [
    '--cert <name>',
    'the NAME of a certificate for flotilla://CLUSTER/client/NAME; repeatable',
    { collect: repeated },
  ],
  newToken: ['--new-token <file>', 'generate a token and save it in this new file; - prints it'],
  tokensFrom: ['--tokens-from <file>', 'the existing tokens in this file; - is standard input'],
  tokenId: [
    '--token-id <id>',
    'the token to revoke, as shown by user list; repeatable or comma-separated',
    { collect: repeatedList },
  ],
  operations: [
    '--operations <n>',
    'operations per second on each store; 0 for no limit',
    { parse: (text: string) => numberOf(text, 'a number of operations') },
  ],
  bytes: [
    '--bytes <size>',
    'bytes per second on each store, such as 10MiB; 0 for no limit',
    { parse: (text: string) => parseBytes(text === '0' ? '0B' : text) },
  ],
} as const satisfies Flags;
type UserOptions = OptionsOf<typeof userFlags>;

export const userCommand = defineCommand({
  usage: 'user <action> [name]',
  summary: 'manage users',
  examples: ['user add root --role admin --new-token root.token', 'user list'],
  choices: userActions,
  actions: {
    list: { summary: 'list the users', options: [] },
    add: { argument: '<name>', summary: 'create a user', options: [...credentialOptions, 'newToken'] },
    grant: {
      argument: '<name>',
      summary: 'add roles, certificates or tokens',
      options: [...credentialOptions, 'newToken'],
    },
    revoke: {
      argument: '<name>',
      summary: 'remove roles, certificates or tokens',
      options: [...credentialOptions, 'tokenId'],
    },
    remove: { argument: '<name>', summary: 'delete a user', options: [] },
    limit: { argument: '<name>', summary: "limit a user's rates", options: ['operations', 'bytes'] },
  },
  flags: userFlags,
  check(args, options) {
    const [action, name] = args;
    if (action === 'limit') return checkLimit(name, options);
    if ((options.operations ?? options.bytes) !== undefined)
      throw new CommandFailure('--operations and --bytes are only for user limit');
    checkAction('user', args, options, grantOptions, userActions);
    if (action === 'revoke' && options.newToken !== undefined)
      throw new CommandFailure('--new-token is for user add and user grant: revoke a token with --token-id');
    if (action !== 'revoke' && options.tokenId !== undefined)
      throw new CommandFailure('--token-id is only for user revoke');
    const file = options.cert?.find((text) => /\/|\.(crt|pem)$/.test(text));
    if (file !== undefined && action !== 'revoke')
      throw new CommandFailure(
        `--cert ${file}: give the NAME in flotilla://CLUSTER/client/NAME, not a file or URI`,
      );
  },
  async run(context, [text, name = ''], options) {
    const action = text as Action | 'limit';
    if (action === 'limit') return limitUser(context, name, options);
    const { auth } = (await context.database()).admin;
    if (action === 'list') return listUsers(context, auth);
    const { newToken } = options;
    const apply = (...created: string[]): Promise<ChangeResult> =>
      change(auth, action, name, options, created);
    if (newToken === '-') return printNewToken(context, apply);
    const result = await (newToken === undefined ? apply() : withNewToken(resolvePath(newToken), apply));
    await printChange(context, result, false);
  },
});
