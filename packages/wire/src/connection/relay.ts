import { DecodeError, Reader, Writer } from '@flotilla/base';
import type { Credential } from '@flotilla/ports';
import { oneOf } from '../control-fields.ts';
import { bool, converted, extensibleMessage, type Layout, struct, text32, type ValueOf } from '../layout.ts';

/**
 * Body of the `relayRequest` and `relayReply` frames, which carry one client connection between two stores:
 *
 *   tunnel u53 · sequence u53 · event u8 · note u53 · message (to the end of the frame)
 *
 * Each direction numbers its frames from 0. Request 0 opens the tunnel and carries a {@link RelayedCaller}.
 */

export const RelayEvent = {
  /** One frame of the client protocol. */
  message: 1,
  /** No message: it updates `note` and keeps the tunnel open. */
  progress: 2,
  close: 3,
  open: 4,
} as const;
export type RelayEvent = (typeof RelayEvent)[keyof typeof RelayEvent];

export interface RelayFrame {
  readonly tunnel: number;
  readonly sequence: number;
  readonly event: RelayEvent;
  /** In a request, the reply bytes that the client has read. In a reply, the trust that the client has earned. */
  readonly note: number;
  readonly message: Uint8Array;
}

export function encodeRelayFrame({ tunnel, sequence, event, note, message }: RelayFrame): Uint8Array {
  const out = new Writer(25 + message.length);
  out.u53(tunnel);
  out.u53(sequence);
  out.u8(event);
  out.u53(note);
  out.raw(message);
  return out.take();
}

export function decodeRelayFrame(body: Uint8Array): RelayFrame {
  const from = new Reader(body);
  const head = { tunnel: from.u53(), sequence: from.u53(), event: from.u8() as RelayEvent, note: from.u53() };
  if (head.event < RelayEvent.message || head.event > RelayEvent.open) {
    throw new DecodeError(`unknown relay event ${head.event}`, { event: head.event });
  }
  return { ...head, message: from.raw(from.remaining) };
}

const text = text32(256);
const credential: Layout<Credential> = struct({
  kind: converted(
    text,
    (kind) => oneOf(kind, 'kind', ['none', 'certificate', 'token', 'operator'] as const),
    String,
  ),
  id: text,
  isTrusted: bool,
});

/** The client as the relaying store authenticated it. The serving store decides what it may do. */
const relayedCaller = extensibleMessage(struct({ credential, address: text }));
export type RelayedCaller = ValueOf<typeof relayedCaller>;
export const encodeRelayedCaller = relayedCaller.encode;
export const decodeRelayedCaller = relayedCaller.decode;
