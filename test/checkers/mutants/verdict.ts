/** A request to the child process. */
export interface Task {
  /** Replacement source text by absolute path. */
  readonly texts: Readonly<Record<string, string>>;
  /** Test files relative to the repository root, in run order. */
  readonly files: readonly string[];
  /** Only the tests whose full name contains one of these texts run. Default: all. */
  readonly titles?: readonly string[];
}

/** `broken` means that the suites could not run: the mutant is invalid and does not count as killed. */
export type Verdict =
  | { readonly kind: 'killed'; readonly by: string }
  | { readonly kind: 'survived'; readonly tests: number }
  | { readonly kind: 'broken'; readonly why: string };
