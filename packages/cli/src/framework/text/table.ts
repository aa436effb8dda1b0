/** Borderless tables with two spaces between columns. */

export interface Column {
  readonly title: string;
  readonly align?: Align;
}

type Align = 'left' | 'right';

/** Renders a header and rows, without trailing spaces. */
export function tableLines(columns: readonly Column[], rows: readonly (readonly string[])[]): string[] {
  const aligns = columns.map(({ align = 'left' }) => align);
  return alignedLines(aligns, [columns.map(({ title }) => title), ...rows]);
}

/** Renders rows without a header. */
export function alignedLines(aligns: readonly Align[], rows: readonly (readonly string[])[]): string[] {
  const widths = aligns.map((_, at) => rows.reduce((most, row) => Math.max(most, width(row[at] ?? '')), 0));
  // Empty columns are omitted.
  const used = aligns.map((_, at) => at).filter((at) => (widths[at] as number) > 0);
  return rows.map((cells) =>
    used
      .map((at) => {
        const cell = cells[at] ?? '';
        const padding = ' '.repeat((widths[at] as number) - width(cell));
        return aligns[at] === 'right' ? padding + cell : cell + padding;
      })
      .join('  ')
      .trimEnd(),
  );
}

/** Counts code points, which is accurate enough for IDs, addresses and numbers. */
export function width(text: string): number {
  return [...text].length;
}
