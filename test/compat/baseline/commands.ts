import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { environmentName, kebab, settingNames } from '@flotilla/server/config';
import { workingTree } from '../../support/process/checkout.ts';
import type { Surface } from './surface.ts';

/** Lists commands with their actions, the flags and environment variables in their help, store settings, and error codes. */
export async function collectCommands(): Promise<Surface> {
  const overview = await workingTree.output(['--help', '--all']);
  const surface: Surface = new Map([['command flotilla', optionsIn(overview)]]);
  const commands = overview.slice(0, overview.indexOf('\nExamples:')).match(/(?<=^ {2})[a-z][\w-]*/gm) ?? [];
  for (const command of commands.filter((name) => name !== 'help')) {
    const help = await helpOf(command);
    // The global options belong to the overview.
    surface.set(`command flotilla ${command}`, optionsIn(help.replace(/\nGlobal options.*?(\n\n|$)/s, '\n')));
    if (/^Usage: .*[<[]action[>\]]/.test(help)) {
      surface.set(`actions of flotilla ${command}`, await actionsOf(command, help));
    }
  }
  for (const name of settingNames) surface.set(`setting --${kebab(name)}`, [environmentName(name)]);
  for (const name of constants()) surface.set(`constant ${name}`, []);
  return surface;
}

async function helpOf(command: string): Promise<string> {
  if (command !== 'sim') return workingTree.output([command, '--help']);
  // The simulator is a separate program that inherits the standard output of the process.
  const simulator = workingTree.spawn([command, '--help']);
  await simulator.exit;
  return simulator.out.join('\n');
}

/** The error for an unknown action lists the valid ones. */
async function actionsOf(command: string, help: string): Promise<string[]> {
  const required = help.slice(0, help.indexOf('\n')).match(/<\w+>|\[action]/g) ?? [];
  const { err } = await workingTree.run([command, ...required.map(() => 'unknown')]);
  const list = must(/unknown action "unknown": use (.*)/.exec(err)?.[1], `the actions of ${command}`);
  return list.split(/,? /).filter((word) => word !== command && word !== 'or');
}

function optionsIn(help: string): string[] {
  const flags = help.match(/(?<=^ {2}(?:-\w, )?)--?[a-z][\w-]*/gim) ?? [];
  return [...flags, ...(help.match(/FLOTILLA_\w+/g) ?? [])];
}

/** Error codes and environment variables have no central table, so they are found as string literals in the sources. */
function constants(): string[] {
  const { root } = workingTree;
  return globSync('packages/*/src/**/*.ts', { cwd: root })
    .filter((file) => !file.endsWith('.test.ts'))
    .flatMap((file) => readFileSync(join(root, file), 'utf8').match(/(?<=')FLOTILLA_\w+(?=')/g) ?? []);
}
