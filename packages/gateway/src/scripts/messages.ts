import type { Entry } from '../execution/working-set.ts';
import type { Page, PageRequest } from './pages.ts';

/** What the gateway and its script workers send to each other. */

export interface Job {
  /** Identifies the credential. */
  readonly owner: string;
  readonly source: string;
  /** The call to run. Without it, the script is only compiled. */
  readonly call?: ScriptCall;
}

export interface ScriptCall {
  readonly keys: readonly string[];
  readonly args: readonly string[];
  readonly isReadOnly: boolean;
  readonly database: number;
  readonly now: number;
  readonly seed: number;
  /** By stored key, each with its expiry. */
  readonly entries: ReadonlyMap<string, Entry>;
  readonly pages: ReadonlyMap<string, Page | string>;
  readonly disabled: ReadonlySet<string>;
}

/** A reply in prefix order, as pairs of a RESP type and a value. The value of `*` is the length of the array. */
export type FlatReply = readonly (string | number | bigint)[];

export type Outcome =
  | { readonly kind: 'returned'; readonly reply: FlatReply; readonly changes: ReadonlyMap<string, Entry> }
  /** The script used keys, cold values or pages that the job did not have, so the run is void. */
  | {
      readonly kind: 'incomplete';
      readonly missing: readonly string[];
      readonly pages: readonly PageRequest[];
    }
  | { readonly kind: 'invalid'; readonly message: string }
  /** The message continues "the script". */
  | { readonly kind: 'exceeded'; readonly message: string }
  | { readonly kind: 'raised'; readonly message: string; readonly line: number };

export interface Run {
  readonly outcome: Outcome;
  /** The time that the interpreter took. */
  readonly ms: number;
}
