import { childrenOf, memberText, parseStrictJson, quote } from '@flotilla/base';
import { InvalidArgumentError } from '@flotilla/client';
import * as z from 'zod';
import { limits } from '../limits.ts';
import { checkJsonSize } from './json-size.ts';

/** The depth of a check or a write. Deeper objects are values, which are stored as written. */
const FIELD_DEPTH = 3;
const VALUE_FIELDS = ['value', 'ifValue'];
const LIST_FIELDS = ['checks', 'writes'];

type Fields = Record<string, unknown>;

function isJsonValue(fields: unknown, name: string): boolean {
  return typeof ((fields as Fields | null)?.[name] ?? '') !== 'string';
}

/** Replaces each value that is not a string with its text in the source, which keeps every digit and the order of its fields. */
function restoreValueTexts(request: Fields, json: string): void {
  for (const name of VALUE_FIELDS) if (isJsonValue(request, name)) request[name] = memberText(json, name);
  for (const name of LIST_FIELDS) {
    const items = request[name];
    if (!Array.isArray(items) || items.length > limits.transactionKeys) continue;
    if (!items.some((item) => isJsonValue(item, 'value'))) continue;
    for (const [at, { text }] of childrenOf(memberText(json, name) as string).entries())
      if (isJsonValue(items[at], 'value')) items[at].value = memberText(text, 'value');
  }
}

/** A misspelled field also causes a missing one, and explains it. */
function describe(issues: readonly z.core.$ZodIssue[], request: unknown): string {
  const { path, message } =
    issues.find(({ code }) => code === 'unrecognized_keys') ?? (issues[0] as z.core.$ZodIssue);
  const field = path.at(-1);
  const parent = typeof field === 'string' ? path.slice(0, -1) : path;
  const place = parent.length === 0 ? '' : `${z.core.toDotPath(parent)}: `;
  if (typeof field !== 'string') return `${place}${message}`;
  const isMissing = parent.length === 0 && (request as Fields)[field] === undefined;
  return `${place}${quote(field)} ${isMissing ? 'is missing: add it' : message}`;
}

/** Throws an `InvalidArgumentError` that names the position or the field of the first fault. */
export function parseRequest<T>(schema: z.ZodType<T>, json: string): T {
  checkJsonSize(json);
  let request: unknown;
  try {
    request = parseStrictJson(json, FIELD_DEPTH);
  } catch (cause) {
    throw new InvalidArgumentError((cause as Error).message, { cause });
  }
  if (request !== null) restoreValueTexts(request as Fields, json);
  const result = schema.safeParse(request);
  if (result.success) return result.data;
  throw new InvalidArgumentError(describe(result.error.issues, request));
}
