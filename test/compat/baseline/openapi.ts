import { REQUIRED, type Surface } from './surface.ts';

type Named<T> = Readonly<Record<string, T>>;

export interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly properties?: Named<Schema>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

interface Body {
  readonly content: Named<{ readonly schema: Schema }>;
}

export interface OpenApi {
  readonly paths: Named<Named<{ readonly requestBody: Body; readonly responses: Named<Body> }>>;
  readonly components: { readonly schemas: Named<Schema> };
}

/** Lists each field of each request and reply, with its types and constants. `=always` marks a field that a reply never omits. */
export function surfaceOfApi({ paths, components }: OpenApi): Surface {
  const surface: Surface = new Map();
  const add = (item: string, names: readonly string[]): void => {
    surface.set(item, [...(surface.get(item) ?? []), ...names]);
  };
  const addSchema = (item: string, root: Schema, isRequest: boolean): void => {
    for (const [path, schema] of partsOf([], root)) {
      const { properties, required = [] } = schema;
      const field = path.join('.');
      add(item, [...(field === '' ? [] : [field]), ...valuesOf(schema).map((value) => `${field}=${value}`)]);
      if (!isRequest)
        add(
          item,
          required.map((name) => `${[...path, name].join('.')}=always`),
        );
      else if (properties !== undefined) add(`${REQUIRED}${field || 'fields'} in ${item}`, required);
    }
  };
  for (const [path, methods] of Object.entries(paths)) {
    for (const [method, { requestBody, responses }] of Object.entries(methods)) {
      for (const [status, { content }] of Object.entries({ request: requestBody, ...responses })) {
        const item = `${status === 'request' ? status : `reply ${status}`} of ${method.toUpperCase()} ${path}`;
        for (const [type, { schema }] of Object.entries(content)) {
          add(item, [`=${type}`]);
          addSchema(item, schema, status === 'request');
        }
      }
    }
  }
  for (const [name, schema] of Object.entries(components.schemas)) addSchema(`schema ${name}`, schema, false);
  return surface;
}

/** A schema and all schemas in it, with their paths. Alternatives share a path, unless their field `type` tells them apart. */
function* partsOf(path: readonly string[], schema: Schema): Iterable<[readonly string[], Schema]> {
  const { properties = {}, items, anyOf = [], oneOf = [] } = schema;
  yield [path, schema];
  for (const [name, field] of Object.entries(properties)) yield* partsOf([...path, name], field);
  if (items !== undefined) yield* partsOf(path, items);
  for (const alternative of [...anyOf, ...oneOf]) {
    const tag = alternative.properties?.type?.const;
    yield* partsOf(typeof tag === 'string' ? [...path, tag] : path, alternative);
  }
}

function valuesOf(schema: Schema): string[] {
  const constants = schema.enum ?? ('const' in schema ? [schema.const] : []);
  return [schema.type ?? [], schema.$ref ?? [], constants.map((value) => JSON.stringify(value))].flat();
}
