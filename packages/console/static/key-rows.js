/** @import { BrowsedKey, ValuePreview } from '@flotilla/wire' */
import { bytesOfHex, keyText, previewText } from './bytes.js';
import { make } from './dom.js';
import { NO_VALUE, sizeText, ttlText } from './text.js';

/** The rows of the key browser's list. */

/**
 * @param {string} name in hexadecimal
 * @param {() => void} open
 */
export function folderRow(name, open) {
  const button = make('button', { class: 'key folder' }, keyText(bytesOfHex(name)));
  button.ariaDescription = 'folder';
  const row = make('tr', {}, Object.assign(make('td', {}, button), { colSpan: 6 }));
  row.onclick = open;
  return row;
}

/**
 * @param {string} name in hexadecimal
 * @param {BrowsedKey} found
 * @param {() => void} open
 */
export function keyRow(name, { key, version, ttlMs, shard, preview }, open) {
  const button = make('button', { class: 'key' }, keyText(bytesOfHex(name)));
  const size = preview === undefined ? NO_VALUE : sizeText(preview.size);
  const figures = Object.entries({ size, version: `${version}`, TTL: ttlText(ttlMs), shard: `${shard}` }).map(
    ([label, text]) => make('td', { class: 'number', data: { label } }, text),
  );
  const value = make('td', { class: 'text preview' }, preview === undefined ? '' : previewOf(preview));
  const row = make('tr', { data: { key } }, make('td', {}, button), value, ...figures);
  row.onclick = open;
  return row;
}

/** @param {ValuePreview} preview */
function previewOf({ size, start, isCold }) {
  if (start === undefined) return make('em', {}, isCold ? 'cold value' : 'large value');
  return size === 0 ? make('em', {}, 'empty') : make('code', {}, previewText(bytesOfHex(start), size));
}
