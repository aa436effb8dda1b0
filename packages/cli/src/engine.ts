/** V8 heap sizes for a store (decision 42), which can be set only at startup. */

/** If the user sets any flag of a row, the whole row is skipped. */
const STORE_FLAGS: readonly (readonly string[])[] = [
  // Each growth step of the young generation pauses for up to 35 ms, just as load rises.
  ['--min-semi-space-size=16', '--max-semi-space-size=16'],
  // A store's heap is small, so one second of buffer allocation would reach a proportional limit.
  ['--initial-old-space-size=128'],
];

/** Node refuses to start with an unknown V8 flag, so the flags are used only with this version. */
const KNOWN_V8 = '13.6.';

/** The subset of `process` used here. */
export interface Engine extends Pick<NodeJS.Process, 'argv' | 'execArgv' | 'execPath' | 'env' | 'platform'> {
  readonly versions: { readonly v8: string };
  readonly channel?: unknown;
  readonly execve?: (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => void;
}

/**
 * Re-executes Node with the missing heap flags if the command may be `store`, keeping the PID and stdio.
 * Returns if no flag is missing or re-executing is unsafe.
 */
export function restartForStore(engine: Engine): void {
  const { argv, execArgv, execPath, env, platform, versions } = engine;
  // Options may precede the command, and parsing them costs more than an unnecessary restart.
  if (!argv.includes('store') || platform === 'win32' || !versions.v8.startsWith(KNOWN_V8)) return;
  if (needsDescriptors(engine)) return;
  const given = new Set([...execArgv, ...(env.NODE_OPTIONS?.split(/\s+/) ?? [])].map(nameOf));
  if (given.has('permission')) return;
  const missing = STORE_FLAGS.filter((flags) => !flags.some((flag) => given.has(nameOf(flag)))).flat();
  if (missing.length === 0) return;
  engine.execve?.(execPath, [execPath, ...missing, ...execArgv, ...argv.slice(1)], env);
}

/** Only stdio survives execve. An IPC channel or inherited file descriptor would be lost. */
function needsDescriptors({ argv, execArgv, env, channel }: Engine): boolean {
  const words = [...argv, ...execArgv, ...Object.values(env)];
  return channel !== undefined || words.some((word) => /\/(dev|proc\/self)\/fd\//.test(word ?? ''));
}

function nameOf(flag: string): string {
  return flag.replaceAll('_', '-').replace(/^--|=.*$/g, '');
}
