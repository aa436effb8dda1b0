import { stringEnd } from './strict-json.ts';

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
  // The current child, in runs without whitespace. A string for each token would take many times the size of the text.
  let runs: string[] = [];
  let start = 0;
  const endRun = (at: number): void => {
    if (at > start) runs.push(json.slice(start, at));
    start = at + 1;
  };
  for (let at = 0; at < json.length; at++) {
    const char = json[at];
    const closes = char === '}' || char === ']';
    if (char === '"') at = stringEnd(json, at) - 1;
    else if (char === '{' || char === '[') {
      if (depth++ === 0) start = at + 1;
    } else if (char === ' ' || char === '\n' || char === '\t' || char === '\r') endRun(at);
    else if (depth === 1 && (closes || char === ',' || char === ':')) {
      endRun(at);
      const text = runs.join('');
      runs = [];
      if (char === ':') name = JSON.parse(text) as string;
      else if (text !== '') children.push({ name, text });
    }
    if (closes) depth--;
  }
  return children;
}

/** Returns the JSON text of a member of an object. The last duplicate wins. */
export function memberText(json: string, name: string): string | undefined {
  return childrenOf(json).findLast((child) => child.name === name)?.text;
}
