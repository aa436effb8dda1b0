import { CorruptionError, prefixEnd } from '@flotilla/base';
import type { StateCheck, StateView } from '@flotilla/ports';
import { keyNumber, Row } from './format.ts';
import { storedConfig } from './history.ts';

/** Covers all rows of the controller, and checks that the history holds every config up to the newest. */
export function controllerCheck(view: StateView, prefix: Uint8Array): StateCheck {
  const newest = storedConfig(view, prefix)?.number ?? 0;
  let last = 0;
  return {
    ranges: [[prefix, prefixEnd(prefix)]],
    visit(key) {
      if (key[prefix.length] !== Row.config) return;
      last++;
      if (keyNumber(key) !== last) throw new CorruptionError(`config ${last} is missing from the history`);
    },
    finish() {
      if (last !== newest)
        throw new CorruptionError(`the history ends at config ${last}, but the newest is ${newest}`);
    },
  };
}
