/**
 * An example history of a single key. The checker must accept every good history and reject every bad one.
 */

export interface WrittenHistory {
  readonly title: string;
  readonly text: string;
  /** Set if written values are not unique. */
  readonly repeats?: true;
}

export function history(title: string, ...events: readonly string[]): WrittenHistory {
  return { title, text: events.join('\n') };
}
