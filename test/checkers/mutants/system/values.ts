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
    writer('this.#convert(value, target.replaced)', 'this.#convert(value, undefined)'),
  ],
  [
    'json-hidden-fields-left-behind',
    'an object with hidden fields is not moved to another field',
    ['stay in their place'],
    codec,
    writer('!isInPlace && source.isPartial', 'origin === undefined && source.isPartial'),
  ],
  [
    'json-explicit-write-dropped',
    'only a copy of the object that was read gets its stored form',
    ['is stored or refused'],
    codec,
    writer('this.#isCopy = isInPlace', 'this.#isCopy = true'),
  ],
  [
    'json-change-transformed-twice',
    'a change that the schema would transform again is refused',
    ['not transformed twice'],
    codec,
    changeOf('client/json/codec.ts')('altered.length === 0', 'altered.length >= 0'),
  ],
  [
    'json-date-returned-as-text',
    'an instance is stored only if it returns as one',
    ['would not return is refused'],
    codec,
    writer('this.#expectations.length > 0', 'this.#expectations.length < 0'),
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
