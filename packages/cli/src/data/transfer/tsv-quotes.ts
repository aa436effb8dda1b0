/**
 * Spreadsheets and data frames quote TSV cells as in CSV. Databases and shell tools write quotes as data. A cell
 * such as "a" is valid in both. Some programs do both: they quote only cells with a tab or a line break.
 */

const QUOTED_CELL = /(?<=^|[\t\r\n])"([^"]*(?:""[^"]*)*)"(?=[\t\r\n]|$)/g;

const KEPT =
  'quotes around a cell are kept, because other cells use quotes as data: --quotes csv removes them';
const REMOVED =
  'quotes around a cell are removed, as in CSV: --quotes literal keeps them, and --quotes csv confirms this';

/** Returns for each quoted cell whether CSV needs its quotes. */
function needsOf(text: string): boolean[] {
  return [...text.matchAll(QUOTED_CELL)].map(([, cell = '']) => /["\t\r\n]/.test(cell));
}

/** Whether the sample has a quote that CSV does not allow, and no cell that needs quoting. */
export function hasQuotesAsData(sample: string): boolean {
  // The sample may end inside a quoted cell.
  const rest = sample.replace(QUOTED_CELL, '').replace(/(?<=^|[\t\r\n])"[^"]*(?:""[^"]*)*$/, '');
  return rest.includes('"') && !needsOf(sample).includes(true);
}

/**
 * Returns the cells of a row as they were probably meant, and warns if another reading is likely. `record` is its
 * reading as CSV, which always applies if a cell needs quoting.
 */
export function guessCells(
  { raw, record }: { readonly raw: string; readonly record: string[] },
  quotesAreData: boolean,
  warn: (message: string) => void,
): string[] {
  if (!raw.includes('"')) return record;
  const needs = needsOf(raw);
  if (quotesAreData && !needs.includes(true)) {
    if (needs.length > 0) warn(KEPT);
    return raw.replace(/^\n|[\r\n]+$/g, '').split('\t');
  }
  if (quotesAreData || needs.includes(false)) warn(REMOVED);
  return record;
}
