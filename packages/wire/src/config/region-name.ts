export const REGION_LENGTH_MAX = 63;

export const REGION_NAME_RULE: string = `1 to ${REGION_LENGTH_MAX} of the characters a-z A-Z 0-9 . _ -, starting with a letter or digit`;

/** Accepts every Kubernetes label value but the empty one. A name needs no quoting in a list or a command. */
export function isRegionName(name: unknown): name is string {
  return typeof name === 'string' && name.length <= REGION_LENGTH_MAX && /^[a-zA-Z0-9][\w.-]*$/.test(name);
}
