/** Converts keys and values to text and back. */

const encoder = new TextEncoder();
const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Characters that are invisible, look like a space or reorder the text around them. */
const HIDDEN = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/gu;
/** The same without tabs and line feeds, and without the joiners and selectors within emoji. */
const HIDDEN_IN_TEXT = new RegExp(
  String.raw`(?![\t\n]|(?<=\p{Extended_Pictographic}[\p{Emoji_Modifier}\ufe0f]?)[\u200d\ufe0f])${HIDDEN.source}`,
  'gu',
);
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
const INDENT_MAX = 32;

/** @param {Uint8Array} bytes */
export function hexOf(bytes, separator = '') {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(separator);
}

/** @param {string} hex */
export function bytesOfHex(hex) {
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/**
 * Returns undefined unless the bytes are UTF-8.
 * @param {Uint8Array} bytes
 */
function utf8Of(bytes) {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

/** @param {string} character */
function escaped(character) {
  return `\\x${hexOf(encoder.encode(character), '\\x')}`;
}

/** @param {string} text */
function escapedText(text) {
  return text.replaceAll('\\', '\\\\').replace(HIDDEN_IN_TEXT, escaped);
}

/** @param {string} character */
function escapedInJson(character) {
  return character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/**
 * Decodes UTF-8 if it is valid, and otherwise only the ASCII bytes.
 * @param {Uint8Array} bytes
 * @param {(text: string) => string} convert applied to the decoded parts
 */
function decoded(bytes, convert) {
  const text = utf8Of(bytes);
  if (text !== undefined) return convert(text);
  return Array.from(bytes, (byte) =>
    byte < 0x80 ? convert(String.fromCharCode(byte)) : `\\x${byte.toString(16)}`,
  ).join('');
}

/**
 * Returns a text that `parseKey` converts back to the same bytes.
 * @param {Uint8Array} key
 */
export function keyText(key) {
  const text = decoded(key, (part) => part.replaceAll('\\', '\\\\').replace(HIDDEN, escaped));
  return text.replace(/^ | $/g, escaped);
}

/**
 * `\xNN` is a byte, and `\\` is a backslash. Any other backslash stands for itself.
 * @param {string} text
 */
export function parseKey(text) {
  const parts = text.split(/\\(x[\da-fA-F]{2}|\\)/).map((part, at) => {
    const isByte = at % 2 === 1 && part !== '\\';
    return [...(isByte ? bytesOfHex(part.slice(1)) : encoder.encode(part))];
  });
  return Uint8Array.from(parts.flat());
}

/**
 * Returns the views that suit a value, the best one first.
 * @param {Uint8Array} value
 * @returns {readonly ('json' | 'text' | 'hex')[]}
 */
export function viewsOf(value) {
  const text = utf8Of(value);
  if (text === undefined || text.includes('\0')) return ['hex', 'text'];
  try {
    return typeof JSON.parse(text) === 'object' ? ['json', 'text', 'hex'] : ['text', 'json', 'hex'];
  } catch {
    return ['text', 'hex'];
  }
}

/**
 * @param {Uint8Array} value
 * @param {number} bytesMax
 */
export function valueText(value, bytesMax) {
  return decoded(startOf(value, bytesMax), escapedText);
}

/**
 * Returns one line for the first bytes of a value: text if they are text, and otherwise hexadecimal.
 * @param {Uint8Array} start
 * @param {number} size of the whole value
 */
export function previewText(start, size) {
  const isCut = start.length < size;
  // The last character may be incomplete.
  const text = utf8Of(isCut ? startOf(start, start.length - 1) : start);
  const isBinary = text === undefined || text.includes('\0');
  const line = isBinary ? hexOf(start, ' ') : escapedText(text.replace(/[ \t\n\r]+/g, ' '));
  return isCut ? `${line}…` : line;
}

/**
 * Indents the tokens as they are stored. Parsing would round large numbers and drop duplicate members.
 * @param {Uint8Array} value
 * @param {number} bytesMax
 */
export function jsonText(value, bytesMax) {
  let depth = 0;
  let end = 0;
  const lineBreak = () => `\n${'  '.repeat(Math.min(depth, INDENT_MAX))}`;
  const shown = strict.decode(startOf(value, bytesMax)).length;
  const parts = [];
  for (const { 0: whole, index } of strict.decode(value).matchAll(JSON_TOKEN)) {
    if (end >= shown) break;
    end = index + whole.length;
    const token = whole.slice(0, Math.max(0, shown - index));
    depth += Number(token === '{' || token === '[') - Number(token === '}' || token === ']');
    if (token === '{' || token === '[' || token === ',') parts.push(token, lineBreak());
    else if (token === '}' || token === ']') parts.push(lineBreak(), token);
    else if (token.startsWith('"')) parts.push(token.replace(HIDDEN_IN_TEXT, escapedInJson));
    else parts.push(token === ':' ? ': ' : token);
  }
  return parts.join('');
}

/**
 * @param {Uint8Array} value
 * @param {number} bytesMax
 * @param {number} perLine
 */
export function hexDump(value, bytesMax, perLine) {
  const lines = [];
  for (let at = 0; at < Math.min(value.length, bytesMax); at += perLine) {
    const bytes = value.subarray(at, at + perLine);
    const ascii = String.fromCharCode(...bytes).replace(/[^ -~]/g, '.');
    lines.push(`${at.toString(16).padStart(5, '0')}  ${hexOf(bytes, ' ').padEnd(3 * perLine)} ${ascii}`);
  }
  return lines.join('\n');
}

/**
 * Does not cut a UTF-8 character.
 * @param {Uint8Array} value
 * @param {number} bytesMax
 */
function startOf(value, bytesMax) {
  let end = bytesMax;
  while (end > bytesMax - 3 && ((value[end] ?? 0) & 0xc0) === 0x80) end--;
  return value.subarray(0, end);
}
