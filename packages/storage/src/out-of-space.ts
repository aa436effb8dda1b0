/** On Linux. Node.js has no name for this error. */
const EDQUOT = -122;

/** Whether a system call failed because the disk is full or a quota is used up. */
export function isOutOfSpace(cause: unknown): boolean {
  const { code, errno } = (cause ?? {}) as NodeJS.ErrnoException;
  return code === 'ENOSPC' || errno === EDQUOT;
}
