import type { ControlValue } from '@flotilla/ports';
import { type AdminRequest, FrameKind, parseAdminRequest, readAdmin, writeAdmin } from '@flotilla/wire';
import type { FakeCluster } from './fake-cluster.ts';
import { jsonCodec } from './json-codec.ts';

/** Installs an admin handler on every store. Returns the live list of received requests. */
export function handleAdmin(
  cluster: FakeCluster,
  respond: (request: AdminRequest, attempt: number) => ControlValue | 'break',
): AdminRequest[] {
  const seen: AdminRequest[] = [];
  for (const store of cluster.stores.values()) {
    store.onAdmin = (end, body) => {
      const { request, payload } = readAdmin(body);
      const parsed = parseAdminRequest(jsonCodec.decode(payload));
      seen.push(parsed);
      const value = respond(parsed, seen.length);
      if (value === 'break') {
        store.ends.delete(end);
        end.close('reset');
        return;
      }
      store.sendFrame(end, FrameKind.adminReply, (out) => writeAdmin(out, request, jsonCodec.encode(value)));
    };
  }
  return seen;
}
