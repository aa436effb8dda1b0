import type { Db } from '@flotilla/client';
import { CommandFailure } from './failure.ts';
import type { Globals } from './globals.ts';

/** These use whichever site is open. Any other command could change the wrong cluster, for example if it is repeated after a switch. */
const FOLLOW_PRIMARY: ReadonlySet<string> = new Set(
  'put get del append incr cas ttl expire scan count txn watch lock elect load dump bench status doctor top'.split(
    ' ',
  ),
);

function ambiguous(command: string, why: string): CommandFailure {
  return new CommandFailure(
    `${command} acts on one cluster, but ${why}: give the --endpoints and the --cluster-id of one site`,
  );
}

/** Connects for a command, unless the settings leave open at which site it would act. */
export async function connectToSite(
  command: string,
  { clusterId }: Globals,
  open: () => Promise<Db>,
): Promise<Db> {
  if (FOLLOW_PRIMARY.has(command)) return open();
  if (clusterId?.includes(',') === true) throw ambiguous(command, `several IDs are given (${clusterId})`);
  const database = await open();
  if (clusterId !== undefined) return database;
  const { otherSiteOf } = await import('@flotilla/client/internal/endpoints');
  const other = await otherSiteOf(database);
  if (other === undefined) return database;
  throw ambiguous(command, `the endpoints belong to clusters ${database.clusterId} and ${other}`);
}
