// Processes that file permissions apply to, even if the tests run as root, and that can have mounts of their own.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { shellWord } from '@flotilla/base';
import { commandLine, Running } from './running.ts';

const NAMESPACE = 'unshare --user --map-root-user --mount';
const WITHOUT_PRIVILEGES = 'setpriv --bounding-set=-dac_override,-dac_read_search --inh-caps=-all';
const CONFINED = process.getuid?.() === 0 ? WITHOUT_PRIVILEGES : '';

export const canMount: boolean =
  spawnSync('sh', ['-c', `${NAMESPACE} mount -t tmpfs none /mnt`]).status === 0;

export interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export function spawnConfined(args: readonly string[]): Running {
  return new Running(['-c', `exec ${CONFINED} ${commandLine(args)}`], { file: 'sh' });
}

/** Runs the commands in turn in one process. `mounts` is a shell command, which needs {@link canMount}. */
export async function runConfined(
  commands: readonly (readonly string[])[],
  mounts?: string,
): Promise<CommandResult[]> {
  const program = [
    process.execPath,
    '--conditions=flotilla-source',
    join(import.meta.dirname, 'confined-commands.ts'),
  ]
    .map(shellWord)
    .join(' ');
  const line =
    mounts === undefined
      ? `exec ${CONFINED} ${program}`
      : `exec ${NAMESPACE} sh -c ${shellWord(`${mounts} && exec ${WITHOUT_PRIVILEGES} ${program}`)}`;
  const running = new Running(['-c', line], { file: 'sh', input: JSON.stringify(commands) });
  const { code, signal } = await running.exit;
  if (code === 0) return running.out.map((result) => JSON.parse(result));
  throw new Error(
    `${commands[running.out.length]?.join(' ')} ended with ${code ?? signal}: ${running.err.join('\n')}`,
  );
}
