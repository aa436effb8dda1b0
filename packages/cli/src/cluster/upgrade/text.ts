import { formatList, plural } from '@flotilla/base';
import type { UpgradeStatus } from '@flotilla/client';
import { tableLines } from '../../framework/text/table.ts';

export function upgradeHeadline({
  state,
  format,
  targetFormat,
  groups,
  pendingGroups,
}: UpgradeStatus): string {
  switch (state) {
    case 'blocked':
      return `Blocked: the cluster uses format ${format} and cannot switch to format ${targetFormat} yet`;
    case 'ready':
      return `Ready: the cluster uses format ${format}; flotilla upgrade finalize switches it to format ${targetFormat}`;
    case 'finalizing': {
      const switched = `${groups - pendingGroups.length} of ${plural(groups, 'group')}`;
      return `Finalizing: ${switched} switched to format ${format}; waiting for ${pendingGroups.length === 1 ? 'group' : 'groups'} ${formatList(pendingGroups)}`;
    }
    case 'finalized':
      return `Finalized: the cluster uses format ${format}`;
  }
}

export function upgradeLines(status: UpgradeStatus): readonly string[] {
  const { format, stores, blockers } = status;
  const notes = [...blockers];
  if (stores.some(({ storageFormat }) => storageFormat > format)) {
    notes.push('finalization has started, so rollback is no longer possible');
  }
  const table = tableLines(
    [{ title: 'STORE' }, { title: 'STATE' }, { title: 'NEWEST FORMAT' }, { title: 'STORAGE FORMAT' }],
    stores.map((store) => [
      store.storeId,
      store.state,
      String(store.formatMax || '-'),
      String(store.storageFormat || '-'),
    ]),
  );
  return [upgradeHeadline(status), ...notes.map((note) => `  ${note}`), '', ...table];
}
