/** The longest node name that a config records, which is also the limit of Kubernetes. */
export const NODE_BYTES_MAX = 253;
