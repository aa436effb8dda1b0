/** Emulates the escape sequences that the live views use. */
export class FakeTerminal {
  columns = 80;
  rows = 24;
  isCursorShown = true;
  writes = 0;
  #lines: string[] = [''];
  #row = 0;

  /** The visible lines. */
  get screen(): string[] {
    return this.#lines.slice(0, -1);
  }

  write(text: string): void {
    this.writes++;
    for (const [, control, plain] of text.matchAll(/(\p{Cc}\[\??\d*[A-Za-z]|[\r\n])|(\P{Cc}+)/gu)) {
      if (plain !== undefined) this.#lines[this.#row] = plain;
      else this.#control(control as string);
    }
  }

  #control(control: string): void {
    const up = /^\p{Cc}\[(\d+)A$/u.exec(control);
    if (up !== null) this.#row -= Number(up[1]);
    else if (control === '\n') {
      this.#row++;
      if (this.#lines.length === this.#row) this.#lines.push('');
    } else if (control === '\x1b[J') this.#lines = [...this.#lines.slice(0, this.#row), ''];
    else if (control === '\x1b[?25l') this.isCursorShown = false;
    else if (control === '\x1b[?25h') this.isCursorShown = true;
    else if (control !== '\r' && control !== '\x1b[K')
      throw new Error(`unexpected control sequence: ${control}`);
    if (this.#row < 0) throw new Error('the cursor moved above the first line');
  }
}
