import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { cachedNode, cachedNodePath } from '../../../tools/pack/node-cache.ts';
import { temporaryDirectory } from './resources.ts';
import { type Binary, type Environment, Running, root } from './running.ts';

/** Applications outside the checkout that install Flotilla with npm. */

const cache = join(root, 'node_modules', '.cache');

/** The installed command, relative to an application. */
export const FLOTILLA = 'node_modules/.bin/flotilla';

export type NodeMajor = 20 | 22 | 24 | 26;

export function nodeBinary(major: NodeMajor): string {
  if (major === 26) return process.execPath;
  return nodeOfVersion({ 20: '20.20.2', 22: '22.24.0', 24: '24.21.0' }[major]);
}

/** Downloads the binary on first use. */
export function nodeOfVersion(version: string): string {
  return cachedNode(version, join(cache, 'flotilla'));
}

/** Returns a value for XDG_CACHE_HOME with which the installed command need not download the pinned Node.js. */
export function cacheWithPinnedNode(): string {
  const directory = temporaryDirectory();
  const node = cachedNodePath(process.versions.node, join(directory, 'flotilla'));
  mkdirSync(dirname(node), { recursive: true });
  symlinkSync(process.execPath, node);
  return directory;
}

/** Waits for a successful exit and returns standard output. */
export async function outputOf(running: Running): Promise<string> {
  const { code } = await running.exit;
  if (code !== 0) throw new Error([`exit code ${code}`, ...running.out, ...running.err].join('\n'));
  return running.out.join('\n');
}

/** Commits the working tree to a new repository and returns its URL. */
export async function workingTreeAsRepository(): Promise<string> {
  const directory = temporaryDirectory();
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgSign=false'];
  const env = { GIT_DIR: directory, GIT_WORK_TREE: root };
  // npm clones the repository three times, and git would search for deltas each time.
  const init = [['init'], ['config', 'pack.window', '0'], ['config', 'core.compression', '0']];
  for (const args of [...init, ['add', '--all'], ['commit', '--no-verify', '--message=test']]) {
    await outputOf(new Running([...settings.flatMap((each) => ['-c', each]), ...args], { file: 'git', env }));
  }
  return `git+file://${directory}`;
}

/** An empty project on a machine whose `node` is version 20. */
export class Application {
  readonly directory: string = temporaryDirectory();
  readonly #env: Readonly<Record<string, string>>;

  constructor(env: Readonly<Record<string, string>>) {
    // CI installs the programs of the machine into the cache.
    const outside = (process.env.PATH ?? '')
      .split(delimiter)
      .filter((path) => path.startsWith(cache) || !path.startsWith(root));
    this.#env = { PATH: [dirname(nodeBinary(20)), ...outside].join(delimiter), NODE_PATH: '', ...env };
    this.write('package.json', '{ "private": true }');
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.directory, name), text);
  }

  start(file: string, args: readonly string[], env: Environment = {}): Running {
    return new Running(args, { file, cwd: this.directory, env: { ...this.#env, ...env } });
  }

  run(file: string, ...args: readonly string[]): Promise<string> {
    return outputOf(this.start(file, args));
  }

  /** The installed command on the pinned Node.js. On an older one, it would start a second process. */
  binary(nodeArguments: readonly string[] = []): Binary {
    return {
      name: 'installed package',
      spawn: (args, env) => this.start(process.execPath, [...nodeArguments, FLOTILLA, ...args], env),
    };
  }

  async install(...args: readonly string[]): Promise<this> {
    await this.run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...args);
    return this;
  }
}
