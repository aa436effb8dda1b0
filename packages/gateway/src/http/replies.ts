import { isUtf8 } from 'node:buffer';
import type { KeyInfo } from '@flotilla/client';
import * as z from 'zod';

/** The parts that several replies have in common. */

export type BytesReply<Name extends string> = { [Field in Name | `${Name}Hex`]?: string | undefined };

/** Returns the field `NAME` if the bytes are valid UTF-8, and otherwise `NAMEHex`. */
export function bytesReply<Name extends string>(name: Name, bytes: Uint8Array | undefined): BytesReply<Name> {
  const reply: Record<string, string> = {};
  if (bytes !== undefined) {
    const buffer = Buffer.from(bytes);
    if (isUtf8(buffer)) reply[name] = buffer.toString();
    else reply[`${name}Hex`] = buffer.toString('hex');
  }
  return reply as BytesReply<Name>;
}

export function bytesShape<Name extends string>(
  name: Name,
): Record<Name | `${Name}Hex`, z.ZodOptional<z.ZodString>> {
  return {
    [name]: z.string().optional(),
    [`${name}Hex`]: z.string().optional().describe(`Replaces \`${name}\` if the bytes are not UTF-8.`),
  } as never;
}

export const version: z.ZodType<number> = z.int().min(0).meta({ format: 'int64' });

export const counter: z.ZodType<string> = z
  .string()
  .regex(/^-?\d+$/)
  .describe('A decimal 64-bit integer.');

export interface RecordReply extends BytesReply<'key' | 'value'> {
  version: number;
  createVersion: number;
  ttl?: number | undefined;
}

export const recordSchema: z.ZodType<RecordReply> = z.object({
  ...bytesShape('key'),
  ...bytesShape('value'),
  version: version.describe('Increases with each change of the key.'),
  createVersion: version.describe('The version at which the key was created.'),
  ttl: z.number().optional().describe('With `withTtl`: the remaining milliseconds, if the key expires.'),
});

export function recordReply(record: KeyInfo & { readonly value?: Uint8Array }): RecordReply {
  return Object.assign(bytesReply('key', record.keyBytes), bytesReply('value', record.value), {
    version: record.version,
    createVersion: record.createVersion,
    ttl: Number.isFinite(record.ttl) ? record.ttl : undefined,
  });
}

export const errorSchema: z.ZodType = z.object({
  error: z.object({
    code: z
      .string()
      .describe('The kind of error, such as `FLOTILLA_CONFLICT`. Codes do not change between releases.'),
    message: z.string().describe('What failed and what to do.'),
    retry: z.enum(['never', 'backoff']).describe('Whether the same request may succeed after a delay.'),
    outcome: z
      .enum(['not-applied', 'unknown'])
      .describe('Whether this copy of the request may have been applied.'),
    reason: z.string().optional().describe('If the cluster is closed: `demoted`, `standby` or `replaced`.'),
    key: z.string().optional().describe('The key whose condition or bound did not hold.'),
    actual: version.optional().describe('After a conflict: the version of that key, or 0 if it is absent.'),
    current: counter.optional().describe('After a failed bound: the value of that key.'),
  }),
});
