import type { Json } from '../../support/process/http.ts';

/** Generates faulty variants of a valid request from its JSON schema. */

const VALUES = [null, true, -1, 1.5, 1e30, 'x', [[]], {}];

/** Yields each variant with the field that an error should name. Some variants are valid. */
export function* variantsOf(request: Json, schema: Json): Generator<[field: string, variant: Json]> {
  yield ['surplus', { ...request, surplus: 1 }];
  yield ['__proto__', { ...request, ...JSON.parse('{"__proto__": {}}') }];
  for (const [field, { items }] of Object.entries<Json>(schema.properties)) {
    const { [field]: given, ...others } = request;
    yield [field, others];
    for (const value of [...VALUES, '00']) yield [field, { ...others, [field]: value }];
    if (typeof given?.[0] !== 'object') continue;
    const item =
      items.oneOf?.find(({ properties }: Json) => properties.type.const === given[0].type) ?? items;
    for (const [inner, variant] of variantsOf(given[0], item))
      yield [inner, { ...others, [field]: [variant] }];
  }
}
