/** Parses JSON without rounding the long numbers that other languages store. */

/** A long integer, more than the 17 significant digits that JavaScript writes, or a large exponent. */
const LONG_NUMBER = /^-?(?:\d{16}|0\.0*[1-9]\d{17}|[1-9][\d.]{18}|[\d.]+[eE][+-]?\d{3})/;
/** The repetitions are written out, because the search can then skip characters, and is many times faster. */
const DIGIT_RUNS = new RegExp(String.raw`${String.raw`[\d.]`.repeat(16)}[\d.eE+-]*`, 'g');
const LARGE_EXPONENT = /\d[eE][+-]?\d\d\d(?<=(?:^|[\s:,[])-?[\d.]+[eE][+-]?\d\d\d)/;
const BEFORE_NUMBER = /^[\s:,[-]?$/;

function isRounded(source: string): boolean {
  return LONG_NUMBER.test(source) && String(Number(source)) !== source;
}

/** Whether a JavaScript number may change a number of the text. Most texts have none, and need no slow reviver. */
export function mayRound(text: string): boolean {
  DIGIT_RUNS.lastIndex = 0;
  for (let run = DIGIT_RUNS.exec(text); run !== null; run = DIGIT_RUNS.exec(text))
    if (isRounded(run[0]) && BEFORE_NUMBER.test(text.charAt(run.index - 1))) return true;
  return LARGE_EXPONENT.test(text);
}

function parse(text: string, wantsText: (source: string, value: number) => boolean): unknown {
  if (!mayRound(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown, { source = '' }) =>
    typeof value === 'number' && isRounded(source) && wantsText(source, value) ? JSON.rawJSON(source) : value,
  );
}

/** Parses for an application. A fraction becomes the nearest number, and an integer that would be rounded a `JSON.rawJSON`. */
export function parseValue(text: string): unknown {
  return parse(text, (source, value) => /^-?\d+$/.test(source) || !Number.isFinite(value));
}

/** Parses so that `JSON.stringify` writes the same numbers again. Long fractions also become a `JSON.rawJSON`. */
export function parseExactly(text: string): unknown {
  return parse(text, () => true);
}
