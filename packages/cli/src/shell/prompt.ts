import { createInterface, type Interface } from 'node:readline/promises';
import type { Io } from '../framework/command-spec.ts';
import { HISTORY_LINES } from './history.ts';

/** Returns the completions of a line, and the end of the line that they replace. */
type Completer = (line: string) => Promise<[string[], string]>;

/**
 * Edits lines on the terminal. Between two lines it restores the terminal's normal mode, so that Ctrl-C is a signal
 * while a command runs. It writes to standard error, so that results can be redirected.
 */
export class Prompt {
  readonly #io: Io;
  readonly #editor: Interface;
  /** A paste can deliver several lines at once. */
  #pending: string[] = [];
  #hasEnded = false;
  #wake: () => void = () => {};

  /** `history` starts with the oldest line. */
  constructor(io: Io, history: readonly string[], completer: Completer) {
    this.#io = io;
    const editor = createInterface({
      input: io.stdin,
      output: io.stderr,
      history: history.toReversed(),
      historySize: HISTORY_LINES,
      completer,
    });
    this.#editor = editor;
    editor.on('line', (line) => {
      this.#pending.push(line);
      this.#wake();
    });
    editor.on('close', () => {
      this.#hasEnded = true;
      this.#wake();
    });
    editor.on('SIGINT', () => {
      this.discardPending();
      editor.write(null, { ctrl: true, name: 'e' });
      editor.write(null, { ctrl: true, name: 'u' });
      io.stderr.write('^C\n');
      editor.prompt();
    });
    // After Ctrl-Z and `fg`, the editor is paused.
    editor.on('SIGCONT', () => editor.prompt(true));
  }

  /** Resolves to undefined at the end of the input. */
  async read(prompt: string): Promise<string | undefined> {
    const { stdin, stderr } = this.#io;
    const isWaiting = this.#pending.length === 0 && !this.#hasEnded;
    if (isWaiting) {
      // The prompt erases its line. The spaces wrap to a new one only if the last output did not end its own.
      if (stderr.columns > 0) stderr.write(`${' '.repeat(stderr.columns)}\r`);
      stdin.setRawMode(true);
      this.#editor.setPrompt(prompt);
      this.#editor.prompt(true);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (!this.#hasEnded) {
      this.#editor.pause();
      stdin.setRawMode(false);
    } else if (isWaiting && this.#pending.length === 0) stderr.write('\n');
    return this.#pending.shift();
  }

  /** Like `read`, but a line that was pasted before the question is not its answer. */
  async ask(question: string): Promise<string | undefined> {
    const pasted = this.#pending.splice(0);
    const answer = await this.read(question);
    this.#pending.unshift(...pasted);
    return answer;
  }

  /** Forgets pasted lines that have not run yet. */
  discardPending(): void {
    this.#pending = [];
  }

  close(): void {
    this.discardPending();
    this.#editor.close();
  }
}
