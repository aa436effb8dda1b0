import { DecodeError, type StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { parseAdminReply } from '@flotilla/wire';
import type { ForwardOutcome } from '../admin/forwarding.ts';
import type { IntegrityContext } from './context.ts';

const TIMEOUT_MS = 5_000;

export type PeerReply<T> = { readonly result: T } | { readonly error: string };

/** Sends one request to another store. An `error` says why there is no result, and names the store. */
export function askPeer<T>(
  context: IntegrityContext,
  store: StoreId,
  request: ControlValue,
  parse: (result: ControlValue) => T,
  done: (reply: PeerReply<T>) => void,
): void {
  const { codec } = context.ports;
  const read = (outcome: ForwardOutcome): PeerReply<T> => {
    if (outcome.kind !== 'answer') return { error: `${store} does not answer` };
    try {
      const reply = parseAdminReply(codec.decode(outcome.payload));
      if (reply.ok) return { result: parse(reply.result) };
      if (reply.code === 'bad-request') return { error: `${store} runs a version without integrity checks` };
      return { error: `${store}: ${reply.message}` };
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      return { error: `the reply of ${store} is invalid: ${cause.message}` };
    }
  };
  context.forwarding.request(store, codec.encode(request), { hops: 0, timeoutMs: TIMEOUT_MS }, (outcome) => {
    if (!context.isStopped()) done(read(outcome));
  });
}
