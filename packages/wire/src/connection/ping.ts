import { extensibleMessage, f64, struct, text16, type ValueOf } from '../layout.ts';
import { addressBook } from './handshake.ts';

/** A ping serves as a keepalive, starts a clock measurement, and carries address book updates. */
const ping = extensibleMessage(
  struct({
    /** The sender's monotonic time, echoed in the pong and opaque to the receiver. */
    sentMonoMs: f64,
    clusterId: text16(1024),
    /** Entries that changed since the last ping on this link. */
    addressBook,
  }),
);
export const writePing = ping.write;
export const readPing = ping.decode;

const pong = extensibleMessage(
  struct({
    sentMonoMs: f64,
    /** The responder's wall clock. */
    wallMs: f64,
  }),
);
export type Pong = ValueOf<typeof pong>;
export const writePong = pong.write;
export const readPong = pong.decode;
