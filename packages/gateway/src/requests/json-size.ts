import { stringEnd } from '@flotilla/base';
import { InvalidArgumentError } from '@flotilla/client';
import { limits } from '../limits.ts';

const [QUOTE, COMMA, SPACE] = [0x22, 0x2c, 0x20];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

function beyond(limit: string): InvalidArgumentError {
  return new InvalidArgumentError(
    `the JSON has more than ${limit}: send a large value as a string, or split the request`,
  );
}

/**
 * Refuses a text whose parsed form would take many times its size. Numbers, booleans and nulls in arrays take little, and
 * are not counted. The text need not be valid JSON.
 */
export function checkJsonSize(json: string): void {
  if (json.length <= limits.jsonDepth) return;
  let depth = 0;
  let elements = 0;
  let expectsElement = false;
  for (let at = 0; at < json.length; at++) {
    const char = json.charCodeAt(at);
    if (char <= SPACE) continue;
    const opens = char === OPEN_ARRAY || char === OPEN_OBJECT;
    if (char === CLOSE_ARRAY || char === CLOSE_OBJECT) depth--;
    else if (expectsElement && (opens || char === QUOTE) && ++elements > limits.jsonElements)
      throw beyond(`${limits.jsonElements} fields, and strings, objects or arrays in arrays`);
    if (opens && ++depth > limits.jsonDepth) throw beyond(`${limits.jsonDepth} levels of objects and arrays`);
    if (char === QUOTE) at = stringEnd(json, at) - 1;
    expectsElement = opens || char === COMMA;
  }
}
