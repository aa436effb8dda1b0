import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { shellWord, withPath } from '@flotilla/base';
import type { Context } from '../framework/command-spec.ts';
import { commandTree } from '../framework/command-tree.ts';
import { messageOf } from '../framework/failure.ts';
import { variable } from '../framework/globals.ts';
import { readTokens } from '../framework/token-files.ts';
import { parseWords } from '../framework/words.ts';

export const HISTORY_LINES = 1_000;
const MODE = 0o600;

/** Arguments that hold data, which can be a password under any key. */
const UNSAVED = ['value', 'expected', 'new', 'command'];

/** The history file of the shell. Several shells can append to it. A failure to use it only causes a warning. */
export class History {
  readonly #context: Pick<Context, 'io' | 'output' | 'globals' | 'commands'>;
  readonly #path: string;
  #isUsable = true;
  #last: string | undefined;

  constructor(context: Pick<Context, 'io' | 'output' | 'globals' | 'commands'>) {
    const { environment } = context.io;
    const state = variable(environment, 'XDG_STATE_HOME') ?? join(homedir(), '.local', 'state');
    this.#context = context;
    this.#path = join(state, 'flotilla', 'history');
  }

  /** Returns the latest lines, oldest first, and removes older ones from a file that has grown. */
  load(): readonly string[] {
    let latest: string[] = [];
    this.#use((path) => {
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      appendFileSync(path, '', { mode: MODE });
      // It may be a link to /dev/null.
      if (!statSync(path).isFile()) return;
      chmodSync(path, MODE);
      const lines = readFileSync(path, 'utf8').split('\n').filter(Boolean);
      latest = lines.slice(-HISTORY_LINES);
      if (lines.length <= 2 * HISTORY_LINES) return;
      const temporary = `${path}.${process.pid}`;
      writeFileSync(temporary, `${latest.join('\n')}\n`, { mode: MODE });
      renameSync(temporary, path);
    });
    return latest;
  }

  /** Saves a command without its data. Pass only commands that were accepted: a mistake may be a pasted secret. */
  async add(words: readonly string[]): Promise<void> {
    const { command, roles } = parseWords((await commandTree(this.#context.commands, words)).program, words);
    if (command === undefined) return;
    const kept = words.filter((_, at) => {
      const role = roles[at];
      return role?.kind !== 'argument' || (role.argument && !UNSAVED.includes(role.argument.name()));
    });
    const line = kept.map(shellWord).join(' ');
    if (line === this.#last) return;
    this.#last = line;
    this.#use((path) => {
      const { tokenFile } = this.#context.globals.access;
      const tokens = tokenFile === undefined ? [] : readTokens(tokenFile);
      if (tokens.some((token) => kept.some((word) => word.includes(token)))) return;
      appendFileSync(path, `${line}\n`, { mode: MODE });
    });
  }

  #use(work: (path: string) => void): void {
    if (!this.#isUsable) return;
    try {
      work(this.#path);
    } catch (error) {
      this.#isUsable = false;
      this.#context.output.note(
        `warning: the history is not saved: ${messageOf(withPath(error, this.#path))}`,
      );
    }
  }
}
