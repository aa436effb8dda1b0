/** One line of strace output: the thread, the text with string contents removed, and the decoded strings. */
export interface Line {
  readonly thread: string;
  readonly text: string;
  readonly quoted: readonly Uint8Array[];
}

const [NEW_LINE, SPACE, QUOTE, BACKSLASH, ZERO, SEVEN] = [0x0a, 0x20, 0x22, 0x5c, 0x30, 0x37];
const escapes = new Map(
  [...'ntrvf'].map((letter, at) => [letter.charCodeAt(0), [10, 9, 13, 11, 12][at] as number]),
);

/** Parses bytes rather than text, because the trace is tens of megabytes of mostly quoted data. */
export function* linesOf(trace: Buffer): Generator<Line> {
  for (let begin = 0; begin < trace.length;) {
    const end = trace.indexOf(NEW_LINE, begin);
    const space = trace.indexOf(SPACE, begin);
    let text = '';
    const quoted: Uint8Array[] = [];
    let at = space;
    for (let open = quoteIn(trace, at, end); open !== -1; open = quoteIn(trace, at, end)) {
      const { bytes, close } = unquote(trace, open + 1);
      text += `${trace.toString('latin1', at, open)}""`;
      quoted.push(bytes);
      at = close + 1;
    }
    text += trace.toString('latin1', at, end);
    yield { thread: trace.toString('latin1', begin, space), text: text.trimStart(), quoted };
    begin = end + 1;
  }
}

function quoteIn(trace: Buffer, from: number, end: number): number {
  for (let at = from; at < end; at++) if (trace[at] === QUOTE) return at;
  return -1;
}

let scratch = new Uint8Array(4096);

/** Returns the decoded bytes and the position of the closing quote. */
function unquote(trace: Buffer, from: number): { readonly bytes: Uint8Array; readonly close: number } {
  let length = 0;
  let at = from;
  for (let code = trace[at] as number; code !== QUOTE; code = trace[++at] as number) {
    if (length === scratch.length) {
      const longer = new Uint8Array(2 * scratch.length);
      longer.set(scratch);
      scratch = longer;
    }
    if (code !== BACKSLASH) {
      scratch[length++] = code;
      continue;
    }
    code = trace[++at] as number;
    if (code < ZERO || code > SEVEN) {
      scratch[length++] = escapes.get(code) ?? code;
      continue;
    }
    // An octal escape has one to three digits.
    let value = code - ZERO;
    for (let digits = 1; digits < 3; digits++) {
      const next = trace[at + 1] as number;
      if (next < ZERO || next > SEVEN) break;
      value = value * 8 + next - ZERO;
      at++;
    }
    scratch[length++] = value;
  }
  return { bytes: scratch.slice(0, length), close: at };
}
