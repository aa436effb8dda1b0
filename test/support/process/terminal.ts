import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import { onTestFinished, vi } from 'vitest';
import type { ShellContext } from './shell.ts';

/** Other systems have a `script` with different options. */
export const hasTerminal: boolean = /util-linux/.test(String(spawnSync('script', ['--version']).stdout));

const WAIT = { timeout: 60_000, interval: 10 };

/** A program in a pseudo-terminal, which ends with the test. Its home is the context's directory. */
export class Terminal {
  readonly exitCode: Promise<number | null>;
  readonly #child: ChildProcessWithoutNullStreams;
  #received = '';
  #seen = 0;

  constructor(command: string, { cwd, env }: ShellContext) {
    this.#child = spawn('script', ['-qec', `stty cols 200 rows 50; exec ${command}`, '/dev/null'], {
      cwd,
      env: { ...env, HOME: cwd, TERM: 'xterm', SHELL: '/bin/sh', LANG: 'C.UTF-8' },
    });
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#received += text;
      // Fish 4 waits until the terminal has identified itself.
      if (text.includes('\x1b[0c')) this.type('\x1b[?1;2c');
    });
    this.exitCode = once(this.#child, 'close').then(([code]) => code);
    onTestFinished(() => void this.#child.kill('SIGKILL'));
  }

  /** All output so far, without control sequences. */
  get text(): string {
    return stripVTControlCharacters(this.#received).replaceAll('\r', '');
  }

  type(keys: string): void {
    this.#child.stdin.write(keys);
  }

  /** Waits for output after that of the previous wait. */
  shows(expected: string): Promise<void> {
    return vi.waitFor(() => {
      const { text } = this;
      const at = text.indexOf(expected, this.#seen);
      if (at === -1)
        throw new Error(`expected "${expected}", but the terminal shows:\n${text.slice(this.#seen)}`);
      this.#seen = at + expected.length;
    }, WAIT);
  }

  /** Types, and waits for each of these outputs in turn. */
  async answers(keys: string, ...expected: readonly string[]): Promise<void> {
    this.type(keys);
    for (const text of expected) await this.shows(text);
  }
}
