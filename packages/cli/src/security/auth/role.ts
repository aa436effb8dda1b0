import { EMPTY_BYTES, quote } from '@flotilla/base';
import type { AuthAdmin, RoleGrants } from '@flotilla/client';
import { printChange } from '../../cluster/config/change.ts';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { bytesOf } from '../../framework/data-arguments.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { jsonField, printable } from '../../framework/text/bytes.ts';
import { tableLines } from '../../framework/text/table.ts';
import { type Action, actions, checkAction, repeated } from './arguments.ts';

const accessOptions = ['prefix', 'allKeys', 'access', 'hex'];

function accessOf(text: string): 'read' | 'write' | 'read-write' {
  if (text === 'read' || text === 'write' || text === 'read-write') return text;
  throw new CommandFailure(`--access: ${quote(text)} is not read, write or read-write`);
}

function grantsOf(options: RoleOptions): RoleGrants {
  const { access = 'read-write', prefix = [] } = options;
  const prefixes = prefix.map((text) => bytesOf(text, 'the prefix', options));
  // An unset shell variable must not grant everything.
  if (prefixes.some(({ length }) => length === 0))
    throw new CommandFailure('the prefix is empty: to cover every key, use --all-keys');
  const pattern = prefix.find((text) => text.endsWith('*'));
  if (pattern !== undefined)
    throw new CommandFailure(`a prefix is not a pattern: remove the * from ${quote(pattern)}, or use --hex`);
  if (options.allKeys) prefixes.push(EMPTY_BYTES);
  if (options.access !== undefined && prefixes.length === 0)
    throw new CommandFailure('--access needs --prefix or --all-keys');
  return { read: access === 'write' ? [] : prefixes, write: access === 'read' ? [] : prefixes };
}

function prefixText(prefix: Uint8Array, isHex: boolean): string {
  return prefix.length === 0 ? '(all keys)' : printable(prefix, isHex);
}

async function listRoles({ output }: Context, auth: AuthAdmin, isHex: boolean): Promise<void> {
  const { roles } = await auth.list();
  if (output.json) {
    const field = (prefix: Uint8Array): object => jsonField('key', prefix, isHex);
    for (const { name, read, write } of roles)
      await output.value({ name, read: read.map(field), write: write.map(field) });
    return;
  }
  const cell = (prefixes: readonly Uint8Array[]): string =>
    prefixes.map((prefix) => prefixText(prefix, isHex)).join(' ') || '-';
  const columns = ['ROLE', 'READ', 'WRITE'].map((title) => ({ title }));
  const rows = roles.map(({ name, read, write }) => [name, cell(read), cell(write)]);
  for (const line of tableLines(columns, rows)) await output.line(line);
}

/** Grants only add, so a role can have more access to a prefix than the command has named. */
async function accessLines(
  auth: AuthAdmin,
  name: string,
  grants: RoleGrants,
  isHex: boolean,
): Promise<string[]> {
  const role = (await auth.list()).roles.find((each) => each.name === name);
  const lines = [...(grants.read ?? []), ...(grants.write ?? [])].map((given) => {
    const prefix = Buffer.from(given);
    const covers = (granted: Uint8Array): boolean => prefix.subarray(0, granted.length).equals(granted);
    const kinds = (['read', 'write'] as const).filter((kind) => role?.[kind].some(covers));
    return `${prefixText(prefix, isHex)}: ${kinds.join('-') || 'no access'}`;
  });
  return [...new Set(lines)];
}

const roleFlags = {
  prefix: [
    '--prefix <prefix>',
    'the keys, locks and elections that start with this; repeatable',
    { collect: repeated },
  ],
  allKeys: ['--all-keys', 'every key'],
  access: ['--access <kind>', 'read, write or read-write (default)', { parse: accessOf }],
  hex: ['--hex', 'prefixes are hexadecimal'],
} as const satisfies Flags;
type RoleOptions = OptionsOf<typeof roleFlags>;

export const roleCommand = defineCommand({
  usage: 'role <action> [name]',
  summary: 'manage roles',
  examples: ['role add orders --prefix orders/', 'role grant orders --prefix catalog/ --access read'],
  choices: actions,
  actions: {
    list: { summary: 'list the roles', options: ['hex'] },
    add: { argument: '<name>', summary: 'create a role', options: accessOptions },
    grant: { argument: '<name>', summary: 'add access to key prefixes', options: accessOptions },
    revoke: { argument: '<name>', summary: 'remove access to key prefixes', options: accessOptions },
    remove: { argument: '<name>', summary: 'delete a role', options: [] },
  },
  flags: roleFlags,
  check: (args, options) => checkAction('role', args, options, ['prefix', 'allKeys']),
  async run(context, [text, name = ''], options) {
    const action = text as Action;
    const grants = grantsOf(options);
    const { auth } = (await context.database()).admin;
    if (action === 'list') return listRoles(context, auth, options.hex);
    const result = await (action === 'remove' ? auth.removeRole(name) : auth[`${action}Role`](name, grants));
    await printChange(context, result, false);
    if (context.output.json || (action !== 'add' && action !== 'grant')) return;
    for (const line of await accessLines(auth, name, grants, options.hex)) await context.output.line(line);
  },
});
