import { changeOf } from '../named/mutant.ts';
import { type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const writer = changeOf('client/json/writer.ts');
const codec: Script = { test: 'test/store/client/json-codec.test.ts' };
const views: Script = { test: 'test/store/client/typed-views.integration.test.ts' };

/** The values of typed views and counters. */
export const values: readonly Sabotage[] = sabotagesOf([
  [
    'json-origin-ignored',
    'a value that is written back keeps its unknown and unchanged fields',
    ['keeps long numbers'],
    codec,
    writer('this.#ownOrigin(value) ?? inherited', 'inherited'),
  ],
  [
    'json-hidden-fields-copied',
    'the fields that a schema removes stay under their prefix',
    ['do not leave their view'],
    codec,
    writer('reader.prefix !== this.#restoration?.view.prefix', 'reader.prefix === undefined'),
  ],
  [
    'json-date-returned-as-text',
    'an instance is stored only if it returns as one',
    ['would not return is refused'],
    codec,
    changeOf('client/json/codec.ts')('issue === undefined', 'issue === undefined || !writer.hasRestored'),
  ],
  [
    'json-integer-rounded',
    'a read never rounds an integer',
    ['is never rounded'],
    codec,
    changeOf('client/json/numbers.ts')('? JSON.rawJSON(source)', '? value'),
  ],
  [
    'json-counter-rounded',
    'the result of an increment is never rounded',
    ['only its exact text'],
    views,
    changeOf('client/counts.ts')('Number.isSafeInteger(value)', 'Number.isInteger(value)'),
  ],
]);
