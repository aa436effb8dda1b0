import { type AbstractClearOptions, AbstractSublevel } from 'abstract-level';
import { argumentError } from './errors.ts';

/** abstract-level passes on unknown options for its plugins, so only names that would select keys are refused. */
const OTHER_BOUNDS = ['prefix', 'start', 'end', 'from', 'to', 'min', 'max', 'range', 'keys'];
const BOUNDS = ['gt', 'gte', 'lt', 'lte'];

/** Refuses options with which `clear` would delete more than its caller named. abstract-level encodes an undefined bound as text. */
export function checkClear(given: unknown): void {
  if (given !== undefined && (typeof given !== 'object' || given === null))
    throw argumentError('the options of clear must be an object: use { gte, lt }');
  for (const [name, value] of Object.entries(given ?? {})) {
    if (OTHER_BOUNDS.includes(name))
      throw argumentError(`"${name}" is not an option of clear: use gt, gte, lt or lte`);
    if (BOUNDS.includes(name) && (value === undefined || value === null))
      throw argumentError(`${name} is ${value}: omit it to clear without this bound`);
    if (name === 'limit' && !Number.isInteger(value) && value !== Number.POSITIVE_INFINITY)
      throw argumentError('limit must be a whole number: omit it to clear the whole range');
  }
}

/** A sublevel encodes its bounds before it calls the database. */
export class CheckedSublevel extends AbstractSublevel<unknown, Uint8Array, unknown, unknown> {
  override async clear<K>(options?: AbstractClearOptions<K>): Promise<void> {
    checkClear(options);
    await super.clear(options ?? {});
  }

  protected _sublevel(name: string, options: object): object {
    return new CheckedSublevel(this, name, options);
  }
}
