import type { Checkout } from '../checkout.ts';
import { collectCommands } from './commands.ts';
import { collectExports } from './exports.ts';
import { collectHttp } from './http.ts';
import type { Surface } from './surface.ts';

/** The parts of the public surface. The same function records a release and inspects the working tree. */
export const collectors: Readonly<Record<string, (checkout: Checkout) => Surface | Promise<Surface>>> = {
  exports: collectExports,
  commands: collectCommands,
  http: collectHttp,
};
