import type { ScanOptions, StateView } from './state-store.ts';

/**
 * Scans one page of [from, to). `take` receives each pair, and returns false to leave it for the next page. Returns a copy of
 * that pair's key, or undefined at the end of the range. The next page starts at that key, or in reverse ends just after it.
 *
 * `take` holds the budget, and must accept a pair sooner or later. The rules of `StateView.scan` apply to it.
 */
export function scanPage(
  view: StateView,
  from: Uint8Array,
  to: Uint8Array | undefined,
  take: (key: Uint8Array, value: Uint8Array) => boolean,
  options?: ScanOptions,
): Uint8Array | undefined {
  let next: Uint8Array | undefined;
  const visit = (key: Uint8Array, value: Uint8Array): boolean => {
    if (!take(key, value)) next = new Uint8Array(key);
    return next === undefined;
  };
  view.scan(from, to, visit, options);
  return next;
}
