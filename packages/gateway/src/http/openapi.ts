import * as z from 'zod';
import { errorSchema } from './replies.ts';
import type { Route } from './routes/route.ts';
import { routes } from './routes/table.ts';

export const DESCRIPTION_PATH = '/v1/openapi.json';

const ERROR = { $ref: '#/components/schemas/Error' };

/** The input form of a reply's schema allows the fields that later versions add. */
function jsonSchemaOf(schema: z.ZodType): object {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, { io: 'input' });
  return rest;
}

function json(schema: object): object {
  return { 'application/json': { schema } };
}

function successOf({ reply, isStream }: Route): object {
  if (!isStream) return { description: 'The result.', content: json(jsonSchemaOf(reply)) };
  return {
    description: 'Lines of JSON. The schema describes one line. An error is the last line.',
    content: { 'application/x-ndjson': { schema: { oneOf: [jsonSchemaOf(reply), ERROR] } } },
  };
}

function operationOf(route: Route): object {
  return {
    operationId: route.name,
    summary: route.summary,
    requestBody: {
      required: true,
      content: { 'application/json': { schema: jsonSchemaOf(route.request), example: route.example } },
    },
    responses: {
      200: successOf(route),
      '4XX': { description: 'The request was refused, and changed nothing.', content: json(ERROR) },
      '5XX': {
        description: 'The request failed. After 500 or 504, it may have been applied.',
        content: json(ERROR),
      },
    },
  };
}

/** Returns the OpenAPI description, from the schemas that validate the requests. */
export function describeApi(): object {
  return {
    openapi: '3.1.0',
    info: {
      title: 'Flotilla HTTP API',
      version: '1',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    servers: [{ url: '/' }],
    security: [{ token: [] }, {}],
    paths: Object.fromEntries([...routes].map(([path, route]) => [path, { post: operationOf(route) }])),
    components: {
      schemas: { Error: jsonSchemaOf(errorSchema) },
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
    },
  };
}
