import { Redis } from 'ioredis';
import type { Checkout } from '../../support/process/checkout.ts';
import { freePorts, temporaryDirectory } from '../../support/process/resources.ts';
import type { Surface } from './surface.ts';

/** Starts a gateway, and lists its commands and subcommands with their arities. */
export async function collectRedisCommands(checkout: Checkout): Promise<Surface> {
  const { store, address } = await checkout.startSingleStore(temporaryDirectory(), 1);
  const port = await freePorts(1);
  const gateway = checkout.spawn([
    'gateway',
    '--json',
    `--listen=127.0.0.1:${port}`,
    `--endpoints=${address}`,
  ]);
  const redis = new Redis({ host: '127.0.0.1', port, lazyConnect: true, enableReadyCheck: false });
  try {
    await gateway.event('ready');
    const names = (await redis.call('command', 'list')) as string[];
    const commands = (await redis.call('command', 'info', ...names)) as [string, number][];
    return new Map(commands.map(([name, arity]) => [`redis ${name}`, [`arity=${arity}`]]));
  } finally {
    redis.disconnect();
    await Promise.all([gateway.stop('SIGKILL'), store.stop('SIGKILL')]);
  }
}
