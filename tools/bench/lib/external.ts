// Runs the programs that benchmarks need from the system.
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { Running } from '../../../test/support/process/running.ts';
import { refuse } from './program.ts';

/** Ends the benchmark unless all programs are installed. */
export function requirePrograms(programs: readonly string[], debianPackages: string): void {
  const places = (process.env.PATH ?? '').split(delimiter);
  const missing = programs.find((program) => !places.some((place) => existsSync(join(place, program))));
  if (missing !== undefined) refuse(`${missing} is required: install Debian's ${debianPackages}`);
}

export async function outputOf(file: string, args: readonly string[], env = {}): Promise<string> {
  const running = new Running(args, { file, env });
  const { code } = await running.exit;
  if (code !== 0) throw new Error(`${file} exited with ${code}:\n${running.err.join('\n')}`);
  return running.out.join('\n');
}

/** Where Debian installs Go libraries. */
export const DEBIAN_GOPATH = '/usr/share/gocode';

/** Compiles a program against Debian's libraries, into a temporary directory. Returns its path. */
export async function buildGo(sources: readonly string[]): Promise<string> {
  const program = join(temporaryDirectory(), 'program');
  const env = { GO111MODULE: 'off', CGO_ENABLED: '0', GOPATH: DEBIAN_GOPATH };
  await outputOf('go', ['build', '-o', program, ...sources], env);
  return program;
}
