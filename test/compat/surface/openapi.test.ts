import { expect, test } from 'vitest';
import { type Schema, surfaceOfApi } from './openapi.ts';
import { breakingChanges, type Surface } from './surface.ts';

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
  ['a required field', { required: ['key', 'ttl'] }, ['POST /x request $: ttl must be optional']],
  ['an optional field', { required: [] }, ['POST /x 200 $: always.key is missing']],
  [
    'a removed field',
    { properties: { key } },
    ['POST /x 200 $.ttl is missing', 'POST /x request $.ttl is missing'],
  ],
  [
    'a removed type',
    { properties: { key, ttl: key } },
    ['POST /x 200 $.ttl: integer is missing', 'POST /x request $.ttl: integer is missing'],
  ],
])('the breaking changes of a route with %s', (_, change, problems) => {
  expect(breakingChanges(surfaceOf(released), surfaceOf({ ...released, ...change }))).toEqual(problems);
});
