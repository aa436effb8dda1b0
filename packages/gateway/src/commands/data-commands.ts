import { type Reply, status } from '../resp/reply.ts';
import { arityError } from './arguments.ts';
import { type KeyCommands, keyless } from './command.ts';
import { counterCommands } from './counters.ts';
import { expiryCommands } from './expiry.ts';
import { keyCommands } from './keys.ts';
import { stringCommands } from './strings.ts';

function ping(args: readonly string[]): Reply {
  if (args.length > 1) throw arityError('ping');
  return args[0] ?? status('PONG');
}

/** The commands that need no connection, so that scripts can call them too. */
export const dataCommands: KeyCommands = {
  ...stringCommands,
  ...counterCommands,
  ...expiryCommands,
  ...keyCommands,
  ping: keyless(-1, ping),
  echo: keyless(2, ([text]) => text),
  time: {
    arity: 1,
    keys: 0,
    access: 0,
    apply: ({ now }) => [String(Math.floor(now / 1000)), String((now % 1000) * 1000)],
  },
};
