import { Writer } from '@flotilla/base';
import { FrameKind, limits, readAdmin, writeAdmin } from '@flotilla/wire';
import type { AdminRouter } from '../admin/router.ts';
import type { FeatureContext } from '../node/context.ts';
import type { ClientConnection } from './client-connection.ts';

/** Passes the admin frames of clients to the admin router, and sends its replies. */
export function serveAdminFrames({ clients, admin }: FeatureContext): void {
  clients.serve(FrameKind.admin, (connection, body) => onAdminFrame(admin, connection, body));
}

function onAdminFrame(router: AdminRouter, connection: ClientConnection, body: Uint8Array): void {
  const { request, payload } = readAdmin(body);
  connection.inFlight++;
  const reply = (response: Uint8Array): void => {
    const out = new Writer(16 + response.length);
    writeAdmin(out, request, response);
    connection.inFlight--;
    connection.sendFrame(FrameKind.adminReply, out.take());
  };
  // Each request may fan out to all stores, so the in-flight limit applies here too.
  if (connection.inFlight > limits.inFlightRequests) router.overloaded(reply);
  else if (router.fromClient(payload, connection, reply)) connection.vouch();
}
