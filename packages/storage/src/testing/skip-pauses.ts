/** Lets reads of corrupt files fail without their real pauses, until the result is disposed of. */
export function skipPauses(): Disposable {
  const { wait } = Atomics;
  Atomics.wait = () => 'timed-out';
  return { [Symbol.dispose]: () => void Object.assign(Atomics, { wait }) };
}
