import { Reader, type Retry, type Writer } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { fields, flag, oneOf, text } from '../control-fields.ts';

/**
 * The frames of admin requests.
 *
 *   admin:       request u32 · control value { method, params }
 *   adminReply:  request u32 · control value { ok: true, result } or { ok: false, code, message, retry }
 */

export interface AdminFailure {
  readonly ok: false;
  /** Stable, lower case with hyphens: `unknown-store`, `group-exists`, `no-leader`, `bad-request` … */
  readonly code: string;
  /** What failed, where, why, what to do. */
  readonly message: string;
  readonly retry: Retry;
}

export type AdminReply = { readonly ok: true; readonly result: ControlValue } | AdminFailure;

export function writeAdmin(out: Writer, request: number, payload: Uint8Array): void {
  out.u32(request);
  out.raw(payload);
}

export function readAdmin(body: Uint8Array): {
  readonly request: number;
  readonly payload: Uint8Array;
} {
  const from = new Reader(body);
  const request = from.u32();
  return { request, payload: from.raw(from.remaining) };
}

/** Client side: validates the envelope of a response. */
export function parseAdminReply(value: ControlValue): AdminReply {
  const reply = fields(value, 'reply');
  if (flag(reply.ok, 'ok')) return { ok: true, result: reply.result };
  return {
    ok: false,
    code: text(reply.code, 'code', 64),
    message: text(reply.message, 'message', 4096),
    retry: oneOf<Retry>(reply.retry, 'retry', ['never', 'refresh-route', 'backoff']),
  };
}
