import { fork } from 'node:child_process';
import { once } from 'node:events';
import { type ConnectOptions, connect } from '@flotilla/client';

interface Request {
  readonly options: ConnectOptions;
  readonly prefix: string;
  readonly count: number;
}

/**
 * Opens mirrors with one client each, in a process of their own. The callers of an overload can block their process until its connections
 * time out, and that process could not complete a thousand simultaneous TLS handshakes in time.
 */
export async function openMirrors(request: Request): Promise<Disposable> {
  const child = fork(import.meta.filename, { serialization: 'advanced' });
  child.send(request);
  const ended = once(child, 'exit').then(() => false);
  if (!(await Promise.race([once(child, 'message'), ended])))
    throw new Error('the mirrors could not be opened');
  return { [Symbol.dispose]: () => void child.kill() };
}

if (import.meta.main) {
  process.on('disconnect', () => process.exit());
  const [{ options, prefix, count }] = (await once(process, 'message')) as [Request];
  for (let opened = 0; opened < count; opened++) await (await connect(options)).mirror({ prefix });
  process.send?.('open');
}
