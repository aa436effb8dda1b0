/** The part of its time that a call may plan to use. The rest is left for the reply, and for errors of the estimate. */
export function usableMs(timeLeftMs: number): number {
  return (3 / 4) * timeLeftMs;
}

/** Whether a call that needs `neededMs` must be refused. Clients and stores shed load by this one rule. */
export function isTooLate(neededMs: number, timeLeftMs: number): boolean {
  return neededMs > usableMs(timeLeftMs);
}
