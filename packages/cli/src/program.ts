import { isService } from '@flotilla/server/internal/signal-policy';
import { dataCommands } from './data/commands.ts';
import type { Commands, Io } from './framework/command-spec.ts';
import { ownConnections } from './framework/connections.ts';
import { dispatch, outputFor, reported, SERVERS } from './framework/dispatch.ts';

const SERVICE_NOTES_WAIT_MS = 1_000;

export const commands: Commands = {
  // Scripts run the key-value commands in loops, and a store keeps what it has loaded in memory.
  loadLikely: async (name) =>
    name === 'store' ? [(await import('./serve/store.ts')).storeCommand] : dataCommands,
  loadTable: async () => (await import('./command-table.ts')).commandTable,
};

/** Runs one command; resolves to its exit code after everything was printed. */
export async function run(argv: readonly string[], io: Io): Promise<number> {
  const output = outputFor(argv, io);
  let name: string | undefined;
  const exitCode = await reported(output, () =>
    dispatch(argv, { io, output, commands, connections: ownConnections }, (named) => {
      name = named;
    }),
  );
  const flushed = output.notesFlushed();
  // A supervisor may never read standard error, so the exit must not wait for that.
  await (isService() || SERVERS.includes(name) ? atMost(SERVICE_NOTES_WAIT_MS, flushed) : flushed);
  return exitCode;
}

function atMost(ms: number, work: Promise<void>): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    void work.then(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
