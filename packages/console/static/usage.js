/** @import { UsageTable } from '@flotilla/wire' */
import { bytesOfHex, hexOf, keyText, parseKey } from './bytes.js';
import { byId, make, renderIfChanged, setText } from './dom.js';
import { LatestRequest } from './request.js';
import { sentence } from './text.js';

/** Load and size by tag or prefix. Stores measure them only on request, so only the open page asks. */

const requests = { tags: new LatestRequest(), sizes: new LatestRequest(), disk: new LatestRequest() };
let dueAtMs = 0;

/**
 * @param {keyof typeof requests} name
 * @param {Record<string, string>} query
 */
async function load(name, query = {}) {
  /** @type {{ body?: UsageTable, error?: string | undefined } | undefined} */
  const response = await requests[name].get(`/client/${name}`, query);
  if (response === undefined) return;
  const { head, rows, note } = response.body ?? { head: [], rows: [], note: response.error ?? '' };
  setText(byId(`${name}-note`), sentence(note));
  renderIfChanged(byId(`${name}-rows`), rows, () =>
    rows.length === 0 ? [] : [rowOf('th', head), ...rows.map((cells) => rowOf('td', cells))],
  );
}

/**
 * @param {'th' | 'td'} tag
 * @param {UsageTable['rows'][number]} cells
 */
function rowOf(tag, cells) {
  const contents = cells.map((cell) =>
    typeof cell === 'string' ? cell : make('span', { class: 'key' }, keyText(bytesOfHex(cell.key))),
  );
  return make('tr', {}, ...contents.map((each, at) => make(tag, { class: at ? 'number' : 'text' }, each)));
}

/** @param {boolean} isOpen */
export async function showUsage(isOpen) {
  if (!isOpen || performance.now() < dueAtMs) return;
  dueAtMs = Number.POSITIVE_INFINITY;
  await Promise.all([load('tags'), load('disk')]);
  dueAtMs = performance.now() + 3_000;
}

byId('sizes-form').addEventListener('submit', (event) => {
  event.preventDefault();
  /** @param {string} id */
  const field = (id) => hexOf(parseKey(/** @type {HTMLInputElement} */ (byId(id)).value));
  setText(byId('sizes-note'), 'Measuring …');
  void load('sizes', { prefix: field('sizes-prefix'), by: field('sizes-by') });
});
