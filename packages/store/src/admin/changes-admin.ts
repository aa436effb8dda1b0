import { DecodeError } from '@flotilla/base';
import { decodeControllerRequest, isCommandKind, readControllerEntryHead } from '@flotilla/controller';
import type { ControlCodec, ControlValue } from '@flotilla/ports';
import { type AdminMethod, adminMethods, isSupportedFormat } from '@flotilla/wire';
import type { FeatureContext } from '../node/context.ts';
import type { ChangeRequest } from './change-rules.ts';
import { type Changes, type InternalCommand, isInternalCommand } from './changes.ts';

/** The changes that their features serve, because they need more steps than a `ChangeRule` has. */
const servedByFeatures: readonly AdminMethod[] = ['changeAuth', 'compact', 'tierInit', 'tierRecall'];

/** Serves the admin methods that have a controller command of the same name, and the commands of other stores. */
export function serveChanges({ admin, codec }: FeatureContext, changes: Changes): void {
  for (const method of adminMethods.filter(isPlainChange))
    admin.serve(method, ({ request, author, hops, reply }) => changes.request(request, author, hops, reply));
  admin.serveInternal('command', ({ request, from, hops, reply }) =>
    changes.internal(commandOf(codec, request.entry), `store ${from}`, hops, reply),
  );
}

function isPlainChange(method: AdminMethod): method is ChangeRequest['method'] {
  return isCommandKind(method) && !servedByFeatures.includes(method);
}

/** Decodes a store's controller command, with the same encoding and validation as a log entry. */
function commandOf(codec: ControlCodec, entry: ControlValue): InternalCommand {
  if (!(entry instanceof Uint8Array))
    throw new DecodeError('a command between stores must be an encoded entry');
  const { body, format } = readControllerEntryHead(entry);
  if (!isSupportedFormat(format))
    throw new DecodeError(`entry format ${format} is not supported`, { format });
  const { command } = decodeControllerRequest(codec, body, format);
  if (!isInternalCommand(command)) throw new DecodeError(`a store cannot send the command ${command.kind}`);
  return command;
}
