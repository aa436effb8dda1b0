import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import type { Checkout } from '../../support/process/checkout.ts';
import type { Surface } from './surface.ts';

/** Lists commands with their actions, the flags and environment variables in their help, store settings, and error codes. */
export async function collectCommands(checkout: Checkout): Promise<Surface> {
  // Versions before 0.5.0 ignore --all: their help is always complete.
  const overview = await checkout.output(['--help', '--all']);
  const surface: Surface = new Map([['command flotilla', optionsIn(overview)]]);
  const commands = overview.slice(0, overview.indexOf('\nExamples:')).match(/(?<=^ {2})[a-z][\w-]*/gm) ?? [];
  for (const command of commands.filter((name) => name !== 'help')) {
    const help = await helpOf(checkout, command);
    surface.set(`command flotilla ${command}`, [...optionsIn(help), ...globalsIn(help, overview)]);
    if (/^Usage: .*[<[]action[>\]]/.test(help)) {
      surface.set(`actions of flotilla ${command}`, await actionsOf(checkout, command, help));
    }
  }
  const { settingNames, kebab, environmentName } = await checkout.import('@flotilla/server/config');
  for (const name of settingNames) surface.set(`setting ${kebab(name)}`, [environmentName(name)]);
  surface.set('error codes and environment variables', constantsIn(checkout));
  return surface;
}

async function helpOf(checkout: Checkout, command: string): Promise<string> {
  if (command !== 'sim') return checkout.output([command, '--help']);
  // The simulator is a separate program that inherits the standard output of the process.
  const simulator = checkout.spawn([command, '--help']);
  await simulator.exit;
  return simulator.out.join('\n');
}

/** The error for an unknown action lists the valid ones. */
async function actionsOf(checkout: Checkout, command: string, help: string): Promise<string[]> {
  const required = help.slice(0, help.indexOf('\n')).match(/<\w+>|\[action]/g) ?? [];
  const { err } = await checkout.run([command, ...required.map(() => 'unknown')]);
  const list = must(/unknown action "unknown": use (.*)/.exec(err)?.[1], `the actions of ${command}`);
  return list.split(/,? /).filter((word) => word !== command && word !== 'or');
}

/** The help of a command only names the global options. The overview has their variables. */
function globalsIn(help: string, overview: string): string[] {
  return help.includes('\nGlobal options') ? optionsIn(overview) : [];
}

function optionsIn(help: string): string[] {
  const flags = help.match(/(?<=^ {2}(?:-\w, )?)--?[a-z][\w-]*/gim) ?? [];
  return [...flags, ...(help.match(/FLOTILLA_\w+/g) ?? [])];
}

/** Error codes have no central table, so they are found as string literals in the sources. */
function constantsIn({ root }: Checkout): string[] {
  return globSync('packages/*/src/**/*.ts', { cwd: root })
    .filter((file) => !file.endsWith('.test.ts'))
    .flatMap((file) => readFileSync(join(root, file), 'utf8').match(/(?<=')FLOTILLA_\w+(?=')/g) ?? []);
}
