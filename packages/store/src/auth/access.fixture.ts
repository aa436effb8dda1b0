import { ANONYMOUS } from '@flotilla/ports';
import { Access } from './access.ts';
import { AuditLog } from './audit-log.ts';
import { RightsTable } from './rights.ts';

/** A client of a cluster without users. */
export function openAccess(): Access {
  const audit = new AuditLog({ log: () => {} }, () => 0);
  return new Access(
    { table: new RightsTable(undefined), audit, staleness: () => undefined },
    ANONYMOUS,
    'client:1',
  );
}
