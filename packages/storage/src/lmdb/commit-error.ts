const CAUSE_MS_MAX = 100;

/**
 * Resolves to the cause of a failed commit. LMDB rejects first and then delivers the cause in another promise, which
 * must be handled. If the cause does not arrive, the failure is reported without it: the process must stop within a
 * second (rule L5).
 */
export function causeOf(error: unknown): Promise<unknown> {
  const commitError = (error as { readonly commitError?: unknown } | undefined)?.commitError;
  return new Promise((resolve) => {
    if (commitError instanceof Promise) {
      commitError.catch(resolve);
      setTimeout(resolve, CAUSE_MS_MAX, error);
    } else resolve(error);
  });
}
