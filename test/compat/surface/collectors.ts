import type { Checkout } from '../../support/process/checkout.ts';
import { collectCommands } from './commands.ts';
import { collectExports } from './exports.ts';
import { collectHttp } from './http.ts';
import { collectHttpApi } from './http-api.ts';
import { collectPackages } from './packages.ts';
import { collectRedisCommands } from './redis.ts';
import type { Surface } from './surface.ts';

interface Collector {
  /** The oldest release that has this part. */
  readonly since: string;
  readonly collect: (checkout: Checkout) => Surface | Promise<Surface>;
}

/** The parts of the public surface. The same function records a release and inspects the working tree. */
export const collectors: Readonly<Record<string, Collector>> = {
  exports: { since: '0.1.0', collect: collectExports },
  commands: { since: '0.1.0', collect: collectCommands },
  http: { since: '0.1.0', collect: collectHttp },
  packages: { since: '0.2.0', collect: collectPackages },
  redis: { since: '0.2.0', collect: collectRedisCommands },
  'http-api': { since: '0.4.0', collect: collectHttpApi },
};
