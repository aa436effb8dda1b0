import { DecodeError } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { fields, readFields } from '../control-fields.ts';
import {
  type AdminMethod,
  type AdminRequest,
  type AdminResults,
  adminMethods,
  adminSpecs,
} from './methods.ts';

/** Both sides validate their input. The functions throw `DecodeError` with the path of the invalid field. */

/** A store replies to it with the code `unknown-method`. */
export class UnknownMethodError extends DecodeError {}

/** Server side: validates a client's request. */
export function parseAdminRequest(value: ControlValue): AdminRequest {
  const request = fields(value, 'request');
  const params = fields(request.params, 'params');
  const method = adminMethods.find((each) => each === request.method);
  if (method === undefined)
    throw new UnknownMethodError('method is not known here: the client may be newer than this store', {
      where: 'method',
    });
  return { method, params: readFields<object>(adminSpecs[method].params, params, 'params.') } as AdminRequest;
}

/** Client side: validates the result of a successful response. */
export function parseAdminResult<M extends AdminMethod>(method: M, value: ControlValue): AdminResults[M] {
  return adminSpecs[method].result(value);
}
