/** Parses JSON without rounding the long numbers that other languages store. */

/** A number holds any 15 digits, unless the exponent is large. */
const LONG_NUMBER = /^-?(?:[\d.]{16}|[\d.]+[eE][+-]?\d{3})/;
/** The repetitions are written out, because the search can then skip characters, and is many times faster. */
const DIGIT_RUNS = new RegExp(String.raw`${String.raw`[\d.]`.repeat(16)}[\d.eE+-]*`, 'g');
const LARGE_EXPONENT = /\d[eE][+-]?\d\d\d(?<=(?:^|[\s:,[])-?[\d.]+[eE][+-]?\d\d\d)/;
/** Finds the short numbers that JavaScript spells differently, such as 19.90, 1E3, -0 and 0.0000001. */
const OTHER_SPELLING = /(?:\.\d*0|\d[eE][+-]?\d+|-0|\.0{6}\d+)(?:[\s,\]}]|$)/;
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
  return JSON.parse(text, (_, value: unknown, { source = '' }) =>
    typeof value === 'number' && wantsText(source, value) ? JSON.rawJSON(source) : value,
  );
}

/** Parses for an application. A fraction becomes the nearest number, and an integer that would be rounded a `JSON.rawJSON`. */
export function parseValue(text: string): unknown {
  if (!mayRound(text)) return JSON.parse(text);
  return parse(
    text,
    (source, value) => isRounded(source) && (/^-?\d+$/.test(source) || !Number.isFinite(value)),
  );
}

/** Parses so that `JSON.stringify` writes each number with the same text again. */
export function parseExactly(text: string): unknown {
  if (!mayRound(text) && !OTHER_SPELLING.test(text)) return JSON.parse(text);
  return parse(text, (source, value) => String(value) !== source);
}
