import { expect, test } from 'vitest';
import { breaksOf } from './breaks.ts';
import { type Schema, surfaceOfApi } from './openapi.ts';
import type { Surface } from './surface.ts';

const key: Schema = { type: 'string' };
const ttl: Schema = { anyOf: [{ type: 'integer' }, { type: 'string' }] };
const released: Schema = { properties: { key, ttl }, required: ['key'] };

/** A route whose request and reply have the same schema. */
function surfaceOf(schema: Schema): Surface {
  const body = { content: { 'application/json': { schema } } };
  const post = { requestBody: body, responses: { 200: body } };
  return surfaceOfApi({ paths: { '/x': { post } }, components: { schemas: {} } });
}

test.each<[string, Schema, string[]]>([
  ['a new optional field', { properties: { key, ttl, more: released } }, []],
  ['a required field', { required: ['key', 'ttl'] }, ['fields in request of POST /x: ttl is required']],
  ['an optional field', { required: [] }, ['reply 200 of POST /x: key=always is missing']],
  [
    'a removed field',
    { properties: { key } },
    ['reply 200 of POST /x: ttl is missing', 'request of POST /x: ttl is missing'],
  ],
  [
    'a removed type',
    { properties: { key, ttl: key } },
    ['reply 200 of POST /x: ttl=integer is missing', 'request of POST /x: ttl=integer is missing'],
  ],
])('the breaking changes of a route with %s', (_, change, problems) => {
  const breaks = breaksOf(surfaceOf(released), surfaceOf({ ...released, ...change }));
  expect(breaks.map(({ text }) => text)).toEqual(problems);
});
