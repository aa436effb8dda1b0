/**
 * Rejects the promise that is resolved with it, and gives `error` the stack of the functions that await that promise.
 *
 * An error from a socket or timer callback has none of the caller's frames, and recording them when a call starts would
 * slow down every call. V8 finds them later by following the chain of promises, as long as each has only one handler.
 */
export function rejection(error: Error): PromiseLike<never> {
  const fail = (): never => {
    Error.captureStackTrace(error, fail);
    throw error;
  };
  // biome-ignore lint/suspicious/noThenProperty: unlike a promise, it causes no unhandled rejection if it comes too late.
  return { then: (resolve, reject) => Promise.resolve().then(fail).then(resolve, reject) };
}
