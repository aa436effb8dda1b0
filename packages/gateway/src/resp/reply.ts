import { ELEMENT_BYTES, limits } from '../limits.ts';

export type Protocol = 2 | 3;

/** An error reply. Its message is a binary string that starts with a code such as `ERR`. */
export class ReplyError extends Error {}

/** The keys or values of a command exceed what one transaction can hold. */
export class TooLarge extends ReplyError {}

/** A RESP reply. A string is a bulk string. */
export type Reply =
  | string
  | number
  | bigint
  | null
  | ReplyError
  | Reply[]
  | { readonly type: 'status' | 'verbatim'; readonly text: string }
  | { readonly type: 'map'; readonly fields: Readonly<Record<string, Reply>> }
  | { readonly type: 'null-array' };

export function status(text: string): Reply {
  return { type: 'status', text };
}

export const OK: Reply = status('OK');

export function encodeReply(reply: Reply, protocol: Protocol): string {
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`;
  if (typeof reply !== 'object') return `:${reply}\r\n`;
  if (reply === null) return protocol === 3 ? '_\r\n' : '$-1\r\n';
  // A message may quote the client's input, which must not end the line.
  if (reply instanceof ReplyError) return `-${reply.message.replaceAll(/[\r\n]/g, ' ')}\r\n`;
  if (Array.isArray(reply)) return `*${reply.length}\r\n${encodeAll(reply, protocol)}`;
  switch (reply.type) {
    case 'status':
      return `+${reply.text}\r\n`;
    case 'verbatim':
      return protocol === 3
        ? `=${reply.text.length + 4}\r\ntxt:${reply.text}\r\n`
        : encodeReply(reply.text, 2);
    case 'map': {
      const pairs = Object.entries(reply.fields);
      const head = protocol === 3 ? `%${pairs.length}` : `*${2 * pairs.length}`;
      return `${head}\r\n${pairs.map((pair) => encodeAll(pair, protocol)).join('')}`;
    }
    case 'null-array':
      return protocol === 3 ? '_\r\n' : '*-1\r\n';
  }
}

function encodeAll(replies: readonly Reply[], protocol: Protocol): string {
  return replies.map((reply) => encodeReply(reply, protocol)).join('');
}

/** Estimates the memory of a reply, or of the arguments of a request. */
export function sizeOf(reply: Reply): number {
  if (typeof reply === 'string') return ELEMENT_BYTES + reply.length;
  let bytes = ELEMENT_BYTES;
  if (Array.isArray(reply)) for (const element of reply) bytes += sizeOf(element);
  return bytes;
}

export function checkResultSize(bytes: number): void {
  if (bytes > limits.resultBytes)
    throw new TooLarge(
      `ERR the result exceeds ${limits.resultBytes} bytes: nothing was applied; use fewer keys at once`,
    );
}
