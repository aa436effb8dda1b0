/** One-byte bodies of the pongs that a client receives. */
export const PongTag = {
  /** The echo of a ping that measures the queues of the connection. */
  measurement: 1,
  /** Sent without a ping, while a large message is on its way. */
  progress: 2,
} as const;
