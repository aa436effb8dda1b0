/** The sizes of a store's heap (decision 42), which can only be given as Node starts. */

/** Flags of one line belong together: whoever gives one of them decides about all. */
const STORE_FLAGS: readonly (readonly string[])[] = [
  // Each step by which the space of young objects grows is a pause of up to 35 ms, just when the load has risen.
  ['--min-semi-space-size=16', '--max-semi-space-size=16'],
  // The heap of a store is small, and a limit in proportion to it is reached by the buffers of one second.
  ['--initial-old-space-size=128'],
];

/** Node does not start with a flag that its V8 does not know, and those of later ones cannot be foreseen. */
const KNOWN_V8 = '13.6.';

/** What is needed of `process`. */
export interface Engine extends Pick<NodeJS.Process, 'argv' | 'execArgv' | 'execPath' | 'env' | 'platform'> {
  readonly versions: { readonly v8: string };
  readonly channel?: unknown;
  readonly execve?: (file: string, args: readonly string[], env: NodeJS.ProcessEnv) => void;
}

/**
 * Where the command may be `store`, Node begins again with the flags that it lacks: the same process, with its id and its
 * standard streams. Returns if there is nothing to add, or if something would be lost by it.
 */
export function restartForStore(engine: Engine): void {
  const { argv, execArgv, execPath, env, platform, versions } = engine;
  // Options may stand before the command, and parsing them takes longer than a needless restart.
  if (!argv.includes('store') || platform === 'win32' || !versions.v8.startsWith(KNOWN_V8)) return;
  if (needsDescriptors(engine)) return;
  const given = new Set([...execArgv, ...(env.NODE_OPTIONS?.split(/\s+/) ?? [])].map(nameOf));
  if (given.has('permission')) return;
  const missing = STORE_FLAGS.filter((flags) => !flags.some((flag) => given.has(nameOf(flag)))).flat();
  if (missing.length === 0) return;
  engine.execve?.(execPath, [execPath, ...missing, ...execArgv, ...argv.slice(1)], env);
}

/** Only the standard streams outlive a restart: no channel to a process manager, and no file that was handed over open. */
function needsDescriptors({ argv, execArgv, env, channel }: Engine): boolean {
  const words = [...argv, ...execArgv, ...Object.values(env)];
  return channel !== undefined || words.some((word) => /\/(dev|proc\/self)\/fd\//.test(word ?? ''));
}

function nameOf(flag: string): string {
  return flag.replaceAll('_', '-').replace(/^--|=.*$/g, '');
}
