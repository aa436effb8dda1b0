import { expect, test } from 'vitest';
import type { CommandSpec, Context } from '../../framework/command-spec.ts';
import { type Options, parseFlags } from '../../framework/flags.ts';
import { roleCommand } from './role.ts';
import { userCommand } from './user.ts';

test.each<[string, CommandSpec, string, Options]>([
  ['use --all-keys', roleCommand, 'add app', { prefix: [''] }],
  ['is not read, write or read-write', roleCommand, 'add app', { prefix: ['a'], access: 'ro' }],
  ['is not a pattern', roleCommand, 'add app', { prefix: ['orders/*'] }],
  ['not a file or URI', userCommand, 'add web', { cert: ['web.crt'] }],
  ['not a file or URI', userCommand, 'grant web', { cert: ['flotilla://shop/client/web'] }],
  ['needs something to revoke', roleCommand, 'revoke app', {}],
  ['use user revoke', userCommand, 'remove web', { role: ['app'] }],
  ['only for user revoke', userCommand, 'grant web', { tokenId: ['00'] }],
  ['needs the name of a user', userCommand, 'add', {}],
  ['needs --operations, --bytes or both', userCommand, 'limit web', {}],
  ['is not a size', userCommand, 'limit web', { bytes: '10' }],
  ['only for user limit', userCommand, 'add web', { operations: '5' }],
  ['unknown action', userCommand, 'delete web', {}],
])('a mistake is reported before connecting: %s', async (message, command, line, texts) => {
  const run = async (): Promise<void> => {
    const options = parseFlags(texts, command.flags);
    command.check?.(line.split(' '), options);
    await command.run({} as Context, line.split(' '), options);
  };
  await expect(run()).rejects.toThrow(message);
});

test('a grant prints the resulting access, which can exceed it', async () => {
  const role = { name: 'app', read: [Buffer.from('a/'), Buffer.from('b/')], write: [Buffer.from('a')] };
  const auth = { grantRole: async () => ({ message: 'done' }), list: async () => ({ roles: [role] }) };
  const lines: string[] = [];
  const output = { line: (line: string) => lines.push(line) };
  const context = { output, database: async () => ({ admin: { auth } }) } as unknown as Context;
  const command: CommandSpec = roleCommand;
  await command.run(
    context,
    ['grant', 'app'],
    parseFlags({ prefix: ['a/', 'b/'], access: 'read' }, command.flags),
  );
  expect(lines).toEqual(['done', 'a/: read-write', 'b/: read']);
});
