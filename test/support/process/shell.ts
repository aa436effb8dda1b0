import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { temporaryDirectory } from './resources.ts';
import { commandLine, Running, testedEntry } from './running.ts';

/** A working directory and an environment with `flotilla` on PATH and the cluster's endpoints set. */
export interface ShellContext {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
}

export function makeShellContext(
  endpoints: readonly string[],
  command: string = commandLine([]),
): ShellContext {
  const cwd = temporaryDirectory();
  const bin = join(cwd, 'bin');
  mkdirSync(bin);
  writeFileSync(join(bin, 'flotilla'), `#!/bin/sh\nexec ${command} "$@"\n`);
  chmodSync(join(bin, 'flotilla'), 0o755);
  const env = {
    PATH: `${bin}${delimiter}${process.env.PATH}`,
    FLOTILLA_ENDPOINTS: endpoints.join(','),
    no_proxy: '*',
  };
  return { cwd, env };
}

/** Runs a documentation example that imports `flotilla/client`. Returns its output lines. */
export async function runProgram({ cwd, env }: ShellContext, text: string): Promise<readonly string[]> {
  const client = testedEntry('client');
  writeFileSync(join(cwd, 'program.ts'), text.replaceAll("'flotilla/client'", `'${client}'`));
  const running = new Running(['--conditions=flotilla-source', 'program.ts'], {
    file: process.execPath,
    cwd,
    env,
  });
  const { code } = await running.exit;
  if (code !== 0) throw new Error(`the program ended with ${code}: ${running.err.join('\n')}`);
  return running.out;
}
