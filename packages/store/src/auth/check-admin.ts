import { utf8Decode } from '@flotilla/base';
import type { LogFields } from '@flotilla/ports';
import { type AdminRequest, type AuthChange, adminSpecs, PERMISSION_DENIED } from '@flotilla/wire';
import { failure, type Respond } from '../admin/replies.ts';
import type { Access } from './access.ts';

/**
 * Checks an admin request at the store that the client is connected to, before any forwarding. Returns the function
 * that takes its reply, or answers the request and returns undefined.
 */
export function checkAdmin(access: Access, request: AdminRequest, reply: Respond): Respond | undefined {
  const staleness = access.staleness();
  if (staleness !== undefined) {
    const advice = 'until it does, only a store certificate or a recovery token has access';
    reply(failure('auth-stale', `${staleness}; ${advice}`, 'backoff'));
    return undefined;
  }
  const { method, params } = request;
  const action = method === 'changeAuth' ? `auth.${params.change.action}` : method;
  // Earlier configs are the history.
  const rule = adminSpecs[method === 'config' && params.number !== undefined ? 'configs' : method].access;
  const level = rule === 'change' ? 'admin' : rule;
  if (!access.has(level)) {
    reply(failure(PERMISSION_DENIED, access.deny(action, level)));
    return undefined;
  }
  if (rule !== 'change' || ('plan' in params && params.plan)) return reply;
  return (answer) => {
    // Without a leader nothing was attempted, and the client retries.
    if (answer.ok || answer.code !== 'no-leader')
      access.record(action, answer.ok ? 'ok' : answer.code, detailsOf(request, answer.ok));
    reply(answer);
  };
}

function detailsOf({ method, params }: AdminRequest, isAccepted: boolean): LogFields {
  if (method === 'changeAuth') return { requestId: params.requestId, ...changeDetails(params.change) };
  // A boundary is part of a key.
  if (method === 'splitShard') return { ...params, rule: params.rule.kind };
  // A destination that was not accepted may contain credentials.
  return method === 'tierInit' && !isAccepted ? { requestId: params.requestId } : params;
}

function changeDetails(change: AuthChange): LogFields {
  if ('user' in change) return { ...change.user, tokens: change.user.tokens.length };
  if (!('role' in change)) return 'name' in change ? { name: change.name } : {};
  const { name, read, write } = change.role;
  const textOf = (hex: string): string => utf8Decode(Uint8Array.fromHex(hex));
  return { name, read: read.map(textOf), write: write.map(textOf) };
}
