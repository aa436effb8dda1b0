/** @import { BrowsedKey, BrowsedPage } from '@flotilla/wire' */
import { bytesOfHex, hexOf, keyText, parseKey } from './bytes.js';
import { byId, make, setText } from './dom.js';
import { closeRecord, openRecord } from './key-record.js';
import { LatestRequest } from './request.js';
import { pluralText, sentence, ttlText } from './text.js';

/** The key browser's list: one page of the keys with a prefix. */

const input = /** @type {HTMLInputElement} */ (byId('prefix'));
const link = /** @type {HTMLAnchorElement} */ (byId('keys-link'));
const request = new LatestRequest();
/**
 * The prefix of the list, as it was typed.
 * @type {string | undefined}
 */
let prefix;
/**
 * The last key of each earlier page, in hexadecimal.
 * @type {readonly string[]}
 */
let cursors = [];
/**
 * The last key of this page, if another follows.
 * @type {string | undefined}
 */
let next;

/** @param {string} wanted the prefix in the URL */
export function showKeys(wanted) {
  if (wanted !== prefix) search(wanted);
}

/** @param {string} wanted */
function search(wanted) {
  prefix = wanted;
  input.value = wanted;
  link.href = keysFragment();
  closeRecord();
  void load([]);
}

function keysFragment() {
  return prefix ? `#${new URLSearchParams({ keys: prefix })}` : '#keys';
}

/** @param {readonly string[]} wanted */
async function load(wanted) {
  cursors = wanted;
  next = undefined;
  showStatus('Loading …');
  const after = wanted.at(-1);
  const query = { prefix: hexOf(parseKey(prefix ?? '')), ...(after === undefined ? {} : { after }) };
  /** @type {{ body?: BrowsedPage, error?: string | undefined } | undefined} */
  const result = await request.get('/client/keys', query);
  if (result === undefined) return;
  const { keys = [], hasMore = false } = result.body ?? {};
  next = hasMore ? keys.at(-1)?.key : undefined;
  byId('key-rows').replaceChildren(...keys.map(rowOf));
  byId('key-table').hidden = keys.length === 0;
  byId('key-table').scrollTop = 0;
  setText(byId('keys-error'), sentence(result.error ?? ''));
  showStatus(result.body === undefined ? '' : summaryOf(keys.length));
}

/** @param {number} count */
function summaryOf(count) {
  if (cursors.length > 0 || next !== undefined)
    return `Page ${cursors.length + 1} · ${pluralText(count, 'key')}`;
  if (count > 0) return pluralText(count, 'key');
  return prefix === '' ? 'The cluster has no keys.' : 'No key has this prefix.';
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

/** @param {BrowsedKey} found */
function rowOf({ key, version, ttlMs, shard }) {
  const button = make('button', { class: 'key' }, keyText(bytesOfHex(key)));
  button.type = 'button';
  const figures = Object.entries({ version: `${version}`, TTL: ttlText(ttlMs), shard: `${shard}` }).map(
    ([label, text]) => make('td', { class: 'number', data: { label } }, text),
  );
  const row = make('tr', {}, make('td', {}, button), ...figures);
  row.onclick = () => {
    for (const each of byId('key-rows').children) each.ariaCurrent = each === row ? 'true' : null;
    void openRecord(key, button);
  };
  return row;
}

byId('key-search').addEventListener('submit', (event) => {
  event.preventDefault();
  search(input.value);
  location.hash = keysFragment();
});

byId('previous').addEventListener('click', () => {
  if (cursors.length > 0) void load(cursors.slice(0, -1));
});

byId('next').addEventListener('click', () => {
  if (next !== undefined) void load([...cursors, next]);
});

byId('key-rows').addEventListener('keydown', (event) => {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (step === undefined) return;
  event.preventDefault();
  const buttons = [...byId('key-rows').querySelectorAll('button')];
  buttons[buttons.indexOf(/** @type {HTMLButtonElement} */ (event.target)) + step]?.focus();
});
