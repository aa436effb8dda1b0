/**
 * Paul Tol's bright scheme, which is colour-blind safe. A group's colour depends only on its gid; after six
 * groups the colours repeat with stripes.
 */

const hues = ['#4477aa', '#66ccee', '#ccbb44', '#aa3377', '#228833', '#ee6677'];
/** A readable text colour for each hue. */
const inks = ['#ffffff', '#1b2430', '#1b2430', '#ffffff', '#ffffff', '#1b2430'];

/**
 * @param {number} gid 0 for none, or for the controller group
 * @returns {{ hue: string, ink: string, isStriped: boolean }}
 */
export function colourOf(gid) {
  if (gid === 0) return { hue: 'transparent', ink: 'inherit', isStriped: false };
  const at = (gid - 1) % hues.length;
  return {
    hue: hues[at] ?? '',
    ink: inks[at] ?? '',
    isStriped: (gid - 1) % (2 * hues.length) >= hues.length,
  };
}

/**
 * Returns the attributes that give an element a group's colour.
 * @param {number} gid
 */
export function groupAttributes(gid) {
  const { hue, ink, isStriped } = colourOf(gid);
  return { data: { striped: isStriped ? 'yes' : undefined }, style: { '--hue': hue, '--ink': ink } };
}

/** Heat map colours from idle to busiest, monotonic in lightness. */
const ramps = {
  light: ['#f3f5f8', '#c9dcec', '#7fb2d6', '#2f77b4', '#0a2f66'],
  dark: ['#0e131a', '#1d3a5a', '#2f7296', '#74bfc4', '#fdf2b0'],
};

/**
 * Returns 256 CSS colours for the theme.
 * @param {boolean} isDark
 * @returns {string[]}
 */
export function heatRamp(isDark) {
  const stops = (isDark ? ramps.dark : ramps.light).map((hex) =>
    [1, 3, 5].map((at) => Number.parseInt(hex.slice(at, at + 2), 16)),
  );
  return Array.from({ length: 256 }, (_, step) => {
    const place = (step / 255) * (stops.length - 1);
    const from = stops[Math.floor(place)] ?? [];
    const to = stops[Math.ceil(place)] ?? [];
    const parts = from.map((begin, part) => Math.round(begin + ((to[part] ?? 0) - begin) * (place % 1)));
    return `rgb(${parts.join(' ')})`;
  });
}
