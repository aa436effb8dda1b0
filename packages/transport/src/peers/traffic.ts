/** Counters summed over all links. */
export class Traffic {
  framesSent = 0;
  framesReceived = 0;
  bytesSent = 0;
  bytesReceived = 0;
  /** Frames dropped because a queue was full. */
  framesDropped = 0;
  /** Frames with an invalid checksum, length or format. Each closes its socket. */
  framesBad = 0;
  refusals = 0;
  dials = 0;
}
