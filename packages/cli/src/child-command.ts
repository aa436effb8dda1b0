import { spawn } from 'node:child_process';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellWord } from '@flotilla/base';
import { resolvePath } from '@flotilla/server/texts';

/** Child processes run in the same mode as this one: from source (with the export condition) or compiled. */

const here = fileURLToPath(import.meta.url);
const fromSources = extname(here) === '.ts';

export interface Invocation {
  readonly file: string;
  readonly args: readonly string[];
}

export function nodeInvocation(script: string, args: readonly string[]): Invocation {
  const conditions = fromSources ? ['--conditions=flotilla-source'] : [];
  return { file: process.execPath, args: [...conditions, script, ...args] };
}

export function ownInvocation(args: readonly string[]): Invocation {
  return nodeInvocation(join(here, '..', fromSources ? 'main.ts' : 'main.js'), args);
}

export interface ExitStatus {
  readonly code: number | undefined;
  readonly signal: string | undefined;
}

/** Runs the command to completion in the caller's directory, with inherited stdio. */
export function runInForeground({ file, args }: Invocation): Promise<ExitStatus> {
  const child = spawn(file, args, { stdio: 'inherit', cwd: resolvePath('.') });
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code, signal) => resolve({ code: code ?? undefined, signal: signal ?? undefined }));
  });
}

/** Formats the invocation as a quoted shell command. */
export function shellLine({ file, args }: Invocation): string {
  return [file, ...args].map(shellWord).join(' ');
}
