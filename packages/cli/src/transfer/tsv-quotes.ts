/**
 * Spreadsheets and data frames quote TSV cells as in CSV. Databases and shell tools write quotes as data. A cell
 * such as "a" is valid in both.
 */

export type Quotes = 'csv' | 'literal';

const QUOTED_CELL = /(?<=^|[\t\r\n])"([^"]*(?:""[^"]*)*)"(?=[\t\r\n]|$)/g;

/** Quotes are literal if the sample has one that CSV does not allow, and no cell that needs quoting. */
export function quotesOf(sample: string): Quotes {
  const needsQuotes = [...sample.matchAll(QUOTED_CELL)].some(([, text = '']) => /["\t\r\n]/.test(text));
  // The sample may end inside a quoted cell.
  const rest = sample.replace(QUOTED_CELL, '').replace(/(?<=^|[\t\r\n])"[^"]*(?:""[^"]*)*$/, '');
  return !needsQuotes && rest.includes('"') ? 'literal' : 'csv';
}

/** Returns a warning if the row has a cell that may have been meant the other way. */
export function quotesWarning(row: string, quotes: Quotes): string | undefined {
  if (!row.includes('"')) return undefined;
  if (quotes === 'literal') {
    if (!/(^|\t)"[^"\t]*(?:""[^"\t]*)*"?(\t|\r|\n|$)/.test(row)) return undefined;
    return 'quotes around a cell are kept, because other cells use quotes as data: --quotes csv removes them';
  }
  if (![...row.matchAll(QUOTED_CELL)].some(([, text = '']) => !/["\t\r\n]/.test(text))) return undefined;
  return 'quotes around a cell are removed, as in CSV: --quotes literal keeps them, and --quotes csv confirms this';
}
