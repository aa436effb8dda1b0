/** @import { BrowsedRecord } from '@flotilla/wire' */
import { bytesOfHex, hexDump, jsonText, keyText, valueText, viewsOf } from './bytes.js';
import { byId, factsOf, setText } from './dom.js';
import { LatestRequest } from './request.js';
import { sentence, sizeText, timeText, ttlText } from './text.js';

/** The key browser's view of one record. */

/** A browser takes seconds to lay out the largest values, so it starts with this much. */
const FIRST_BYTES = 16_384;
/** A narrower dump has 8 bytes per line instead of 16. */
const WIDE_DUMP_PIXELS = 570;

const panel = byId('record');
const buttons = [...byId('views').querySelectorAll('button')];
const request = new LatestRequest();
let value = new Uint8Array();
let view = 'text';
let shownBytes = FIRST_BYTES;

/** @param {string | undefined} key in hexadecimal; undefined closes the record */
export async function showRecord(key) {
  request.cancel();
  panel.hidden = key === undefined;
  if (key === undefined) return;
  byId('record-body').hidden = true;
  setText(byId('record-key'), keyText(bytesOfHex(key)));
  setText(byId('record-error'), '');
  panel.focus();
  /** @type {{ body?: BrowsedRecord, error?: string | undefined } | undefined} */
  const result = await request.get('/client/value', { key });
  if (result?.error !== undefined) setText(byId('record-error'), sentence(result.error));
  if (result?.body !== undefined) showBody(result.body);
}

/** @param {BrowsedRecord} record */
function showBody(record) {
  value = Uint8Array.from(atob(record.value), (character) => character.charCodeAt(0));
  byId('record-facts').replaceChildren(
    ...factsOf({
      Size: sizeText(value.length),
      Version: `${record.version}`,
      'Created at version': `${record.createVersion}`,
      TTL: ttlText(record.ttlMs),
      'Read at': timeText(Date.now()),
      Shard: `${record.shard}`,
      Group: `${record.gid}`,
    }),
  );
  const views = viewsOf(value);
  for (const button of buttons) button.disabled = !views.some((each) => each === button.value);
  view = views[0] ?? 'hex';
  shownBytes = FIRST_BYTES;
  byId('record-body').hidden = false;
  showValue();
  byId('value').scrollTop = 0;
}

function showValue() {
  const output = byId('value');
  for (const button of buttons) button.ariaPressed = `${button.value === view}`;
  output.dataset.view = view;
  if (view === 'hex')
    setText(output, hexDump(value, shownBytes, output.clientWidth < WIDE_DUMP_PIXELS ? 8 : 16));
  else setText(output, (view === 'json' ? jsonText : valueText)(value, shownBytes));
  byId('value-rest').hidden = shownBytes >= value.length;
  setText(byId('value-shown'), `The first ${sizeText(shownBytes)} of ${sizeText(value.length)}.`);
}

for (const button of buttons) {
  button.addEventListener('click', () => {
    view = button.value;
    showValue();
  });
}

byId('value-more').addEventListener('click', () => {
  shownBytes *= 4;
  showValue();
  if (shownBytes >= value.length) panel.focus();
});
