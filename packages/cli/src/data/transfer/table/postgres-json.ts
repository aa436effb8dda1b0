import { withoutEscapes } from './dialects.ts';

/** The output of PostgreSQL's `COPY` for a query whose only column is a JSON object. */

/** A first line that is not JSON, and that `COPY` has probably written. */
export const COPY_OF_JSON: RegExp = /^(row_to_json|to_jsonb?|jsonb?_build_object)$|^\{.*\\\\"|^"\{""/;
export const COPY_ADVICE = "for the output of PostgreSQL's COPY, use --format postgres-json";

/** Whether a line is the header, which names the column, or the mark for the end of the data. */
export function isCopyLayout(text: string, lineNumber: number): boolean {
  return text === '\\.' || (lineNumber === 1 && /^[\p{L}_?][^{\t,]*$/u.test(text));
}

/** Returns the JSON of a line. As CSV, an object is in quotes. As text, it has escapes. */
export function copiedJson(line: string): string {
  return line.startsWith('"') && line.endsWith('"')
    ? line.slice(1, -1).replaceAll('""', '"')
    : withoutEscapes(line);
}

/** A line of `dump` without escaped quotes. */
const DUMPED =
  /^\{"key(Hex)?":"[^"]*","value(Hex)?":"[^"]*"(,"expiresAt":"[^"]*Z")?(,"(dump|dumpOf|sourceCluster)":.*)?\}\s*$/;

/** Whether valid JSON has another meaning as the output of `COPY`. A line that `dump` can have written has not. */
export function mayBeCopied(json: string): boolean {
  if (!json.includes('\\\\') || DUMPED.test(json)) return false;
  return !json.replace(/\\\\(\\\\|[bfnrt/]|u[\da-f]{4})/g, '').includes('\\');
}
