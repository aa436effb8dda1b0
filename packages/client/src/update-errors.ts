import { must, quote } from '@flotilla/base';
import { TransactionFailure } from '@flotilla/wire';
import { NotANumberError, OutOfRangeError, OverflowError, ValueTooLargeError } from './errors.ts';
import { textOf } from './values.ts';

/** Returns the error of an increment or an append, in a transaction or by itself. */
export function updateError(
  reason: TransactionFailure,
  key: string,
  operand: Uint8Array,
  current?: Uint8Array,
): Error {
  switch (reason) {
    case TransactionFailure.notANumber:
      return new NotANumberError(
        `the value of ${quote(key)} is not a decimal 64-bit integer: nothing was changed`,
      );
    case TransactionFailure.overflow:
      return new OverflowError(`incrementing ${quote(key)} would overflow 64 bits: nothing was changed`);
    case TransactionFailure.outOfRange: {
      const [by, min, max] = textOf(operand).split(',');
      const bounds = [min && `min ${min}`, max && `max ${max}`].filter(Boolean).join(', ');
      const text = textOf(must(current, 'the value that violates the bounds'));
      return new OutOfRangeError(
        key,
        `adding ${by} to ${quote(key)} would give a value outside its bounds (${bounds}): nothing was changed`,
        text,
      );
    }
    default:
      return new ValueTooLargeError(
        `the value of ${quote(key)} would exceed the value size limit: nothing was changed`,
      );
  }
}
