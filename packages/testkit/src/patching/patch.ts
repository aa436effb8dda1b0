import { findCode } from './find-code.ts';

/** A source replacement applied when the module loads. The file on disk is unchanged. */
export interface Patch {
  /** Relative to the repository root. */
  readonly file: string;
  /** Whole tokens that occur exactly once in the file. Whitespace, comments and trailing commas are ignored. */
  readonly find: string;
  readonly replace: string;
}

/** Applies a patch. Throws unless it matches exactly one place, so that a stale patch cannot go unnoticed. */
export function patched(text: string, { file, find, replace }: Patch): string {
  const spans = findCode(text, find);
  const [span] = spans;
  if (span === undefined || spans.length > 1) {
    throw new Error(`a patch of ${file} matches ${spans.length} places instead of one; update it:\n${find}`);
  }
  return text.slice(0, span.start) + replace + text.slice(span.end);
}
