import { writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { temporaryDirectory } from './resources.ts';
import { type Binary, type Environment, Running, root } from './running.ts';

/** Applications outside the checkout that install Flotilla with npm. */

const cache = join(root, 'node_modules', '.cache');

/** The installed command, relative to an application. */
export const FLOTILLA = 'node_modules/.bin/flotilla';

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

/** An empty project. */
export class Application {
  readonly directory: string = temporaryDirectory();
  readonly #env: Readonly<Record<string, string>>;

  constructor(env: Readonly<Record<string, string>> = {}) {
    // CI installs the programs of the machine into the cache.
    const outside = (process.env.PATH ?? '')
      .split(delimiter)
      .filter((path) => path.startsWith(cache) || !path.startsWith(root));
    this.#env = { PATH: [dirname(process.execPath), ...outside].join(delimiter), NODE_PATH: '', ...env };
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

  /** The installed command. */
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
