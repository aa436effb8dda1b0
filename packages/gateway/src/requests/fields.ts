import { durationMs, quote } from '@flotilla/base';
import * as z from 'zod';

/** The fields of JSON requests. Each schema validates, converts and describes its field. The client checks the sizes. */

export type Optional<T> = z.ZodExactOptional<z.ZodType<T>>;

/** JSON has no undefined, so the result is exact. `z.exactOptional` would build and discard an issue for each absent field. */
export function optional<T>(schema: z.ZodType<T>, description: string): Optional<T> {
  return z.optional(schema).describe(description) as unknown as Optional<T>;
}

export const text: z.ZodType<string> = z
  .string('must be a string in quotes')
  .refine((given) => given.isWellFormed(), 'contains a lone surrogate, which UTF-8 cannot encode');

export const flag: z.ZodType<boolean> = z.boolean('must be true or false');

export function wholeNumber(least: number, most: number = Number.MAX_SAFE_INTEGER): z.ZodType<number> {
  const range = most === Number.MAX_SAFE_INTEGER ? `of at least ${least}` : `from ${least} to ${most}`;
  return z.int(`must be a whole number ${range}`).min(least).max(most);
}

/** A field whose conversion returns undefined for invalid input. */
function converted<In, Out>(
  schema: z.ZodType<In>,
  message: string,
  convert: (given: In) => Out | undefined,
): z.ZodType<Out> {
  return schema.transform((input, context) => {
    const result = convert(input);
    if (result === undefined) context.issues.push({ code: 'custom', message, input });
    return result as Out;
  });
}

const NOT_HEX = 'is not hexadecimal: use a string with two hex digits per byte, like "00ff"';
export const hex: z.ZodType<Uint8Array> = converted(z.string(NOT_HEX), NOT_HEX, (given) => {
  const digits = given.replace(/^0x/i, '').replace(/\s+/g, '');
  const isValid = digits.length % 2 === 0 && !/[^0-9a-f]/i.test(digits);
  return isValid ? new Uint8Array(Buffer.from(digits, 'hex')) : undefined;
});

const DIGITS = /^\d+$/;
const NOT_VERSION = 'is not a whole number of at least 0';
export const expectedVersion: z.ZodType<number> = converted(
  z.union([z.int(NOT_VERSION).min(0), z.string(NOT_VERSION).regex(DIGITS)], NOT_VERSION),
  NOT_VERSION,
  (given) => (Number.isSafeInteger(Number(given)) ? Number(given) : undefined),
);

const NOT_INT64 = 'is not a 64-bit integer: use a whole number, and write it as a string beyond 2^53';
const int64: z.ZodType<bigint> = converted(
  z.union([z.int(NOT_INT64), z.string(NOT_INT64).regex(/^[+-]?\d{1,20}$/)], NOT_INT64),
  NOT_INT64,
  (given) => (BigInt.asIntN(64, BigInt(given)) === BigInt(given) ? BigInt(given) : undefined),
);

/** Milliseconds, or a string with a unit. */
export function duration(least: number, most: number = Number.MAX_SAFE_INTEGER): z.ZodType<number> {
  const range = most === Number.MAX_SAFE_INTEGER ? `at least ${least}` : `${least} to ${most}`;
  const message = `is not a duration of ${range} ms: use whole milliseconds, or a string with ms, s, m, h or d, like "5s" or "1m30s"`;
  return converted(z.union([z.int(message).min(least).max(most), z.string()], message), message, (given) => {
    const ms =
      typeof given === 'number' || DIGITS.test(given) ? Number(given) : Math.round(durationMs(given));
    return Number.isInteger(ms) && ms >= least && ms <= most ? ms : undefined;
  });
}

/** `parseRequest` has replaced a value of any other type, except null, with its JSON text. */
const value: z.ZodType<string> = z
  .string(
    'is null: write "null" for that text, "type": "delete" to delete a key, or "version": 0 to check that it is absent',
  )
  .pipe(text as z.ZodType<string, string>)
  .meta({ type: ['string', 'object', 'array', 'number', 'boolean'], additionalProperties: true, items: {} });

export type BytesFields<Name extends string> = Record<Name, Optional<string>> &
  Record<`${Name}Hex`, Optional<Uint8Array>>;

/** The alternative fields `NAME` for text and `NAMEHex` for any bytes. */
export function bytesFields<Name extends string>(
  name: Name,
  description: string,
  schema: z.ZodType<string> = text,
): BytesFields<Name> {
  return {
    [name]: optional(schema, description),
    [`${name}Hex`]: optional(hex, `\`${name}\` in hexadecimal.`),
  } as BytesFields<Name>;
}

export function valueFields<Name extends 'value' | 'ifValue'>(
  name: Name,
  description: string,
): BytesFields<Name> {
  return bytesFields(
    name,
    `${description} Anything but a string stands for its JSON text without whitespace.`,
    value,
  );
}

export const keyFields: BytesFields<'key'> = bytesFields('key', 'The key: 1 to 1,024 bytes.');

export const ttl: Optional<number> = optional(
  duration(1),
  'The time to live: milliseconds, or a string like `30s`.',
);

export const expiryFields: Record<'ttl' | 'initialTtl', Optional<number>> = {
  ttl,
  initialTtl: optional(duration(1), 'Like `ttl`, but only if the request creates the key.'),
};

export const incrementFields: Record<'by' | 'min' | 'max', Optional<bigint>> = {
  by: optional(int64, 'The amount to add. Default: 1. Use a string beyond 2^53.'),
  min: optional(int64, 'The lowest result allowed.'),
  max: optional(int64, 'The highest result allowed.'),
};

/** Fields that exclude each other. */
interface Choice {
  readonly names: readonly string[];
  readonly isRequired: boolean;
}

function choiceSchema({ names, isRequired }: Choice): object {
  const each = names.map((name) => ({ required: [name] }));
  return isRequired ? { oneOf: each } : { not: { required: names } };
}

/** The result of `object`. `NAMEHex` has been renamed to `NAME`, and the fields in `Given` are present. */
type Fields<Parsed, Given> = {
  [Name in keyof Parsed as Exclude<Name, `${string}Hex`>]: EitherForm<Parsed, Name>;
} & { [Name in Given & string]: EitherForm<Parsed, Name> };

type EitherForm<Parsed, Name> = NonNullable<Parsed[(Name | `${Name & string}Hex`) & keyof Parsed]>;

/**
 * An object without unknown fields. An ignored field could turn a conditional write into an unconditional one.
 * Each of `required` names a field of `bytesFields` that must be given, or lists fields of which exactly one must be.
 */
export function object<
  Shape extends z.ZodRawShape,
  const Given extends readonly (string | readonly string[])[],
>(
  shape: Shape,
  ...required: Given
): z.ZodPipe<
  z.ZodObject<Shape, z.core.$strict>,
  z.ZodTransform<Fields<z.output<z.ZodObject<Shape>>, Extract<Given[number], string>>>
> {
  const known = Object.keys(shape);
  const formsOf = (name: string): string[] => [name, `${name}Hex`].filter((each) => each in shape);
  const pairs = known.map(formsOf).filter((forms) => forms.length === 2) as [string, string][];
  const groups = required.map((each) => [each].flat().flatMap(formsOf));
  const choices: Choice[] = [
    ...groups.map((names) => ({ names, isRequired: true })),
    ...pairs.filter(([name]) => !groups.flat().includes(name)).map((names) => ({ names, isRequired: false })),
  ];
  return z
    .strictObject(shape, {
      error: (issue) =>
        issue.code === 'unrecognized_keys'
          ? `unknown field ${quote(issue.keys[0] ?? '', 100)}: use ${known.join(', ')}`
          : `expected an object, whose fields can be ${known.join(', ')}`,
    })
    .meta(choices.length === 0 ? {} : { allOf: choices.map(choiceSchema) })
    .transform((parsed, context) => {
      const input = parsed as Record<string, unknown>;
      for (const { names, isRequired } of choices) {
        const count = names.filter((name) => input[name] !== undefined).length;
        if (count > 1 || (count === 0 && isRequired))
          context.issues.push({ code: 'custom', message: `give either "${names.join('" or "')}"`, input });
      }
      for (const [name, hexName] of pairs) {
        if (input[hexName] === undefined) continue;
        input[name] = input[hexName];
        delete input[hexName];
      }
      return input;
    }) as never;
}

/** Checks the length first, so that a long list cannot cause an issue for each item. */
export function list<T>(item: z.ZodType<T>, most: number): z.ZodType<T[]> {
  return z.preprocess((input, context) => {
    if (Array.isArray(input) && input.length > most) {
      const message = `has ${input.length} items (limit ${most}): split the request`;
      context.issues.push({ code: 'custom', message, input });
    }
    return input;
  }, z.array(item, 'must be an array').max(most));
}
