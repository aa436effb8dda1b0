/** @import { BrowsedPage } from '@flotilla/wire' */
import { bytesOfHex, hexOf, keyText, parseKey } from './bytes.js';
import { byId, linkTo, setText } from './dom.js';
import { showRecord } from './key-record.js';
import { folderRow, keyRow } from './key-rows.js';
import { LatestRequest } from './request.js';
import { pluralText, sentence, timeText } from './text.js';

/** The key browser's list: one page of the keys and folders with a prefix. The URL fragment holds the whole place. */

const DEFAULT_DELIMITER = '/';

const input = /** @type {HTMLInputElement} */ (byId('prefix'));
const select = /** @type {HTMLSelectElement} */ (byId('delimiter'));
const link = /** @type {HTMLAnchorElement} */ (byId('keys-link'));
const request = new LatestRequest();
/** The prefix of the list, as it was typed. */
let prefix = '';
let delimiter = DEFAULT_DELIMITER;
/**
 * The last entry of each earlier page.
 * @type {readonly string[]}
 */
let cursors = [];
/**
 * The last entry of this page, if another follows.
 * @type {string | undefined}
 */
let next;
/**
 * The fragment of the list that is shown, without its record.
 * @type {string | undefined}
 */
let listed;
/**
 * The key of the open record, in hexadecimal.
 * @type {string | undefined}
 */
let opened;

/** @param {URLSearchParams | undefined} fragment undefined while another page is open, so that a return reads again */
export function showKeys(fragment) {
  if (fragment === undefined) {
    listed = undefined;
    showOpened(undefined);
    return;
  }
  link.href = `#${fragment}`;
  prefix = fragment.get('keys') ?? '';
  delimiter = fragment.get('delimiter') ?? DEFAULT_DELIMITER;
  cursors = fragment.getAll('after');
  const record = fragment.get('record');
  showOpened(record ? hexOf(parseKey(record)) : undefined);
  if (listed === placeOf(prefix, cursors)) return;
  listed = placeOf(prefix, cursors);
  input.value = prefix;
  select.value = delimiter;
  const path = pathOf(prefix);
  const links = path.map((name, at) => linkTo(fragmentOf(path.slice(0, at + 1).join('')), name));
  byId('key-path').replaceChildren(linkTo(fragmentOf(''), 'All keys'), ...links);
  void load();
}

/** @param {string | undefined} key in hexadecimal */
function showOpened(key) {
  if (key === opened) return;
  const row = byId('key-rows').querySelector('[aria-current]');
  opened = key;
  markOpened();
  void showRecord(key);
  if (key === undefined) row?.querySelector('button')?.focus();
}

function markOpened() {
  for (const row of byId('key-rows').querySelectorAll('tr'))
    row.ariaCurrent = opened !== undefined && row.dataset.key === opened ? 'true' : null;
}

/**
 * @param {string} keys
 * @param {readonly string[]} after
 * @param {string} [record]
 */
function placeOf(keys, after, record) {
  const fragment = new URLSearchParams(fragmentOf(keys));
  for (const cursor of after) fragment.append('after', cursor);
  if (record !== undefined) fragment.set('record', record);
  return `${fragment}`;
}

/** @param {string} place */
function go(place) {
  location.hash = place;
  showKeys(new URLSearchParams(place));
}

/**
 * Reads the first page, even if it is already shown.
 * @param {string} keys
 */
function navigate(keys) {
  listed = undefined;
  go(placeOf(keys, []));
}

/** @param {string} key in hexadecimal */
function open(key) {
  // A key that is already open is read again.
  opened = undefined;
  go(placeOf(prefix, cursors, keyText(bytesOfHex(key))));
}

/** @param {string} keys */
function fragmentOf(keys) {
  return { keys, ...(delimiter === DEFAULT_DELIMITER ? {} : { delimiter }) };
}

/**
 * Returns the names of the folders that contain a prefix, the outermost first.
 * @param {string} text
 */
function pathOf(text) {
  if (delimiter === '') return [];
  return text
    .split(delimiter)
    .slice(0, -1)
    .map((name) => name + delimiter);
}

async function load() {
  next = undefined;
  showStatus('Loading …');
  const result = await fetchPage(hexOf(parseKey(prefix)), hexOf(parseKey(cursors.at(-1) ?? '')));
  if (result === undefined) return;
  const { body, error = '', summary } = result;
  showRows(body ?? { keys: [], folders: [], hasMore: false });
  setText(byId('keys-time'), body === undefined ? '' : `Read at ${timeText(Date.now())}`);
  setText(byId('keys-error'), sentence(error));
  showStatus(summary ?? (body === undefined ? '' : summaryOf(body)));
}

/**
 * If the user may read only parts of the prefix, the page has those parts as its folders.
 * @param {string} hex the prefix
 * @param {string} after empty for the first page
 * @returns {Promise<{ body?: BrowsedPage, error?: string | undefined, summary?: string } | undefined>}
 */
async function fetchPage(hex, after) {
  /** @type {{ body?: readonly string[], error?: string | undefined } | undefined} */
  const granted = await request.get('/client/prefixes', {});
  if (granted?.body === undefined) return granted && { error: granted.error };
  if (granted.body.length === 0) return { summary: 'Your roles grant no keys. Ask an admin for access.' };
  const folders = granted.body.filter((each) => each !== hex && each.startsWith(hex));
  if (folders.length > 0)
    return { body: { keys: [], folders, hasMore: false }, summary: 'Your roles grant these prefixes.' };
  return request.get('/client/keys', {
    prefix: hex,
    delimiter: hexOf(parseKey(delimiter)),
    ...(after && { after }),
  });
}

/** @param {BrowsedPage} page */
function showRows({ keys, folders, hasMore }) {
  const parent = hexOf(parseKey(pathOf(prefix).join('')));
  /** @param {string} key */
  const nameOf = (key) => key.slice(parent.length) || key;
  const entries = [
    ...folders.map((key) => ({ key, row: folderRow(nameOf(key), () => navigate(keyText(bytesOfHex(key)))) })),
    ...keys.map((found) => ({
      key: found.key,
      row: keyRow(nameOf(found.key), found, () => open(found.key)),
    })),
  ].sort((one, other) => (one.key < other.key ? -1 : 1));
  next = hasMore ? keyText(bytesOfHex(entries.at(-1)?.key ?? '')) : undefined;
  const rows = byId('key-rows');
  const hadFocus = rows.contains(document.activeElement);
  rows.replaceChildren(...entries.map(({ row }) => row));
  markOpened();
  byId('key-head').hidden = keys.length === 0;
  byId('key-table').hidden = entries.length === 0;
  byId('key-table').scrollTop = 0;
  byId('key-pages').hidden = cursors.length === 0 && !hasMore;
  if (hadFocus) rows.querySelector('button')?.focus();
}

/** @param {BrowsedPage} page */
function summaryOf({ keys, folders, hasMore }) {
  const counts = Object.entries({ folder: folders.length, key: keys.length })
    .flatMap(([noun, count]) => (count > 0 ? pluralText(count, noun) : []))
    .join(', ');
  if (cursors.length > 0 || hasMore) return `Page ${cursors.length + 1} · ${counts || 'no more keys'}`;
  return counts || (prefix === '' ? 'The cluster has no keys.' : 'No key has this prefix.');
}

/**
 * The buttons are never `disabled`, because they would lose the keyboard focus.
 * @param {string} text
 */
function showStatus(text) {
  setText(byId('keys-status'), text);
  byId('previous').ariaDisabled = `${cursors.length === 0}`;
  byId('next').ariaDisabled = `${next === undefined}`;
}

byId('key-search').addEventListener('submit', (event) => {
  event.preventDefault();
  navigate(input.value);
});

// A link to the current folder does not change the URL, but must read the list again.
byId('key-path').addEventListener('click', ({ target }) => {
  if (target instanceof HTMLAnchorElement && target.hash === location.hash) void load();
});

select.addEventListener('change', () => {
  delimiter = select.value;
  navigate(input.value);
});

byId('previous').addEventListener('click', () => {
  if (cursors.length > 0) go(placeOf(prefix, cursors.slice(0, -1)));
});

byId('next').addEventListener('click', () => {
  if (next !== undefined) go(placeOf(prefix, [...cursors, next]));
});

byId('record-close').addEventListener('click', () => go(placeOf(prefix, cursors)));
byId('record').addEventListener('keydown', ({ key }) => {
  if (key === 'Escape') go(placeOf(prefix, cursors));
});

byId('key-rows').addEventListener('keydown', (event) => {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (step === undefined) return;
  event.preventDefault();
  const buttons = [...byId('key-rows').querySelectorAll('button')];
  buttons[buttons.indexOf(/** @type {HTMLButtonElement} */ (event.target)) + step]?.focus();
});
