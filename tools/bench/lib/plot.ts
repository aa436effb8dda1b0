/** Renders line and bar charts as SVG, legible on light and dark backgrounds. */

interface Series {
  readonly name: string;
  readonly points: readonly (readonly [number, number])[];
}

interface Plot {
  readonly title: string;
  readonly x: string;
  readonly y: string;
  readonly series: readonly Series[];
}

const WIDTH = 640;
const HEIGHT = 360;
const EDGE = { left: 70, right: 70, top: 36, bottom: 48 } as const;
/** A colour-blind-safe palette. Each line also has its own marker size and a label. */
const COLOURS = ['#0072b2', '#d55e00', '#009e73', '#cc79a7'];

interface Axis {
  readonly ticks: readonly number[];
  at(value: number): number;
}

/** From zero, in steps of a power of ten. */
function linearAxis(values: readonly number[], from: number, to: number): Axis {
  const step = 10 ** Math.floor(Math.log10(Math.max(...values)));
  const steps = Math.ceil(Math.max(...values) / step);
  return {
    ticks: Array.from({ length: steps + 1 }, (_, at) => at * step),
    at: (value) => from + (value / (steps * step)) * (to - from),
  };
}

function tickText(value: number): string {
  for (const [factor, unit] of [
    [1e9, 'G'],
    [1e6, 'M'],
    [1e3, 'k'],
  ] as const) {
    if (value >= factor) return `${value / factor}${unit}`;
  }
  return String(Number(value.toPrecision(1)));
}

function text(x: number, y: number, words: string, more = ''): string {
  const escaped = words.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<text x="${x.toFixed(1)}" y="${y.toFixed(1)}" ${more}>${escaped}</text>`;
}

function verticalGrid(across: Axis): string[] {
  return across.ticks.map((tick) => {
    const at = across.at(tick).toFixed(1);
    return (
      `<path class="grid" d="M${at} ${EDGE.top}V${HEIGHT - EDGE.bottom}"/>` +
      text(Number(at), HEIGHT - EDGE.bottom + 16, tickText(tick), 'text-anchor="middle"')
    );
  });
}

function svgOf(title: string, elements: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" fill="#666" font-family="sans-serif" font-size="12">`,
    `<title>${title}</title>`,
    '<style>.grid{stroke:#888;stroke-opacity:.3}</style>',
    text(WIDTH / 2, 20, title, 'text-anchor="middle" font-size="14"'),
    ...elements,
    '</svg>\n',
  ].join('\n');
}

export function plotSvg({ title, x, y, series }: Plot): string {
  const points = series.flatMap((each) => each.points);
  const across = linearAxis(
    points.map(([at]) => at),
    EDGE.left,
    WIDTH - EDGE.right,
  );
  const up = linearAxis(
    points.map(([, value]) => value),
    HEIGHT - EDGE.bottom,
    EDGE.top,
  );
  const grid = [
    ...verticalGrid(across),
    ...up.ticks.map((tick) => {
      const at = up.at(tick).toFixed(1);
      return (
        `<path class="grid" d="M${EDGE.left} ${at}H${WIDTH - EDGE.right}"/>` +
        text(EDGE.left - 8, Number(at) + 4, tickText(tick), 'text-anchor="end"')
      );
    }),
  ];
  const lines = series.map(({ name, points: own }, number) => {
    const colour = COLOURS[number % COLOURS.length];
    const places = own.map(([at, value]) => [across.at(at), up.at(value)] as const);
    const path = places.map(([left, top]) => `${left.toFixed(1)} ${top.toFixed(1)}`).join('L');
    const marks = places.map(
      ([left, top]) => `<circle cx="${left.toFixed(1)}" cy="${top.toFixed(1)}" r="${3 + number}"/>`,
    );
    const [endX, endY] = places.at(-1) ?? [0, 0];
    return (
      `<g fill="${colour}" stroke="none"><path fill="none" stroke="${colour}" stroke-width="2" d="M${path}"/>` +
      `${marks.join('')}${text(endX + 10, endY + 4, name, `fill="${colour}"`)}</g>`
    );
  });
  return svgOf(title, [
    ...grid,
    text(WIDTH / 2, HEIGHT - 10, x, 'text-anchor="middle"'),
    text(14, HEIGHT / 2, y, `text-anchor="middle" transform="rotate(-90 14 ${HEIGHT / 2})"`),
    ...lines,
  ]);
}

interface Bars {
  readonly title: string;
  readonly names: readonly string[];
  /** Each group has one value per name. */
  readonly groups: readonly { readonly label: string; readonly values: readonly number[] }[];
}

const BAR_LABEL_WIDTH = 250;
const LEGEND_ENTRY_WIDTH = 120;

/** Horizontal bars on a linear axis from zero. */
export function barsSvg({ title, names, groups }: Bars): string {
  const left = BAR_LABEL_WIDTH;
  const bottom = HEIGHT - EDGE.bottom;
  const across = linearAxis(
    groups.flatMap(({ values }) => values),
    left,
    WIDTH - EDGE.right / 2,
  );
  const groupHeight = (bottom - EDGE.top) / groups.length;
  const barHeight = groupHeight / (names.length + 1);
  const box = (number: number, x: number, y: number, width: number, height: number): string =>
    `<rect fill="${COLOURS[number % COLOURS.length]}" x="${x}" y="${y.toFixed(1)}" width="${width.toFixed(1)}" height="${height.toFixed(1)}"/>`;
  const bars = groups.flatMap(({ label, values }, at) => {
    const top = EDGE.top + at * groupHeight;
    return [
      text(left - 8, top + groupHeight / 2 + 4, label, 'text-anchor="end"'),
      ...values.map((value, number) =>
        box(number, left, top + (number + 0.5) * barHeight, across.at(value) - left, barHeight),
      ),
    ];
  });
  const legend = names.map((name, number) => {
    const x = left + number * LEGEND_ENTRY_WIDTH;
    return box(number, x, HEIGHT - 20, 10, 10) + text(x + 16, HEIGHT - 10, name);
  });
  return svgOf(title, [...verticalGrid(across), ...bars, ...legend]);
}
