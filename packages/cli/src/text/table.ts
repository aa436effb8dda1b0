/** Plain columns for terminals and for people who paste them: two blanks between, no lines around. */

export interface Column {
  readonly title: string;
  readonly align?: Align;
}

type Align = 'left' | 'right';

/** Cells under their titles; each line without trailing blanks. */
export function tableLines(columns: readonly Column[], rows: readonly (readonly string[])[]): string[] {
  const aligns = columns.map(({ align = 'left' }) => align);
  return alignedLines(aligns, [columns.map(({ title }) => title), ...rows]);
}

/** The same without titles. */
export function alignedLines(aligns: readonly Align[], rows: readonly (readonly string[])[]): string[] {
  const widths = aligns.map((_, at) => rows.reduce((most, row) => Math.max(most, width(row[at] ?? '')), 0));
  // A column without any cell takes no room.
  const used = aligns.map((_, at) => at).filter((at) => (widths[at] as number) > 0);
  return rows.map((cells) =>
    used
      .map((at) => {
        const cell = cells[at] ?? '';
        const blanks = ' '.repeat((widths[at] as number) - width(cell));
        return aligns[at] === 'right' ? blanks + cell : cell + blanks;
      })
      .join('  ')
      .trimEnd(),
  );
}

/** Characters, not code units; good enough for ids, addresses and numbers. */
export function width(text: string): number {
  return [...text].length;
}
