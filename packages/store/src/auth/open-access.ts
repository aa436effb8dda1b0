import { ANONYMOUS, type Socket } from '@flotilla/ports';
import { Access } from './access.ts';
import { AuditLog } from './audit-log.ts';
import { RightsTable } from './rights.ts';

/** Returns the access of a client of a cluster without users, for tests. */
export function openAccess({
  credential = ANONYMOUS,
  remoteAddress = 'client:1',
}: Partial<Socket> = {}): Access {
  const audit = new AuditLog({ log: () => {} }, () => 0);
  return new Access(
    { table: new RightsTable(undefined), audit, staleness: () => undefined, incompleteness: () => undefined },
    credential,
    remoteAddress,
  );
}
