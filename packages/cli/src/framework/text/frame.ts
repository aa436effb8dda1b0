import { forTerminal, type Terminal } from '../output.ts';
import { width } from './table.ts';

const HIDE_CURSOR = '\x1b[?25l';
const SHOW_CURSOR = '\x1b[?25h';
const CLEAR_REST_OF_LINE = '\x1b[K';
const CLEAR_BELOW = '\x1b[J';

/** A block of terminal lines that is redrawn in place. */
export class Frame {
  readonly #terminal: Terminal;
  #lines: readonly string[] = [];

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  draw(lines: readonly string[]): void {
    const begin = this.#lines.length === 0 ? HIDE_CURSOR : this.#up();
    this.#lines = lines.map(forTerminal);
    const drawn = this.#lines.map((line) => `${line}${CLEAR_REST_OF_LINE}\n`).join('');
    this.#terminal.write(`${begin}${drawn}${CLEAR_BELOW}`);
  }

  end(): void {
    if (this.#lines.length > 0) this.#terminal.write(SHOW_CURSOR);
  }

  /** Moves the cursor to the top of the previous frame, allowing for lines wrapped by a resize. */
  #up(): string {
    const { columns } = this.#terminal;
    const rows = this.#lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(width(line) / columns)), 0);
    return `\r\x1b[${rows}A`;
  }
}
