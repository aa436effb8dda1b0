/**
 * Takes valid JSON apart without converting it. A round trip through a JavaScript number would turn
 * 12345678901234567890 into 12345678901234567000.
 */

export interface Child {
  /** Undefined for an element of an array. */
  readonly name: string | undefined;
  /** The original tokens, without whitespace. */
  readonly text: string;
}

/** Returns the members of an object or the elements of an array. */
export function childrenOf(json: string): Child[] {
  const children: Child[] = [];
  let depth = 0;
  let name: string | undefined;
  let text = '';
  for (let at = 0; at < json.length; ) {
    if (' \t\n\r'.includes(json[at] as string)) {
      at += 1;
      continue;
    }
    const token = json.slice(at, tokenEnd(json, at));
    at += token.length;
    const closes = token === '}' || token === ']';
    if (depth === 1 && (token === ',' || closes)) {
      if (text !== '') children.push({ name, text });
      text = '';
    } else if (depth === 1 && token === ':') {
      name = JSON.parse(text) as string;
      text = '';
    } else if (depth > 0) {
      text += token;
    }
    if (token === '{' || token === '[') depth += 1;
    if (closes) depth -= 1;
  }
  return children;
}

/** Returns the JSON text of a member of an object. The last duplicate wins. */
export function memberText(json: string, name: string): string | undefined {
  return childrenOf(json).findLast((child) => child.name === name)?.text;
}

function tokenEnd(json: string, begin: number): number {
  const first = json[begin] as string;
  if ('{}[],:'.includes(first)) return begin + 1;
  let at = begin + 1;
  if (first === '"') {
    while (json[at] !== '"') at += json[at] === '\\' ? 2 : 1;
    return at + 1;
  }
  while (at < json.length && !'{}[],:" \t\r\n'.includes(json[at] as string)) at += 1;
  return at;
}
