import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Checkout } from '../checkout.ts';
import type { Surface } from './surface.ts';

/** Lists commands with the flags and environment variables in their help, store settings, and error codes. */
export async function collectCommands(checkout: Checkout): Promise<Surface> {
  const overview = await checkout.output(['--help']);
  const surface: Surface = new Map([['command flotilla', optionsIn(overview)]]);
  const commands = overview.slice(0, overview.indexOf('\nExamples:')).match(/(?<=^ {2})[a-z][\w-]*/gm) ?? [];
  for (const command of commands.filter((name) => name !== 'help')) {
    surface.set(`command flotilla ${command}`, optionsIn(await helpOf(checkout, command)));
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
