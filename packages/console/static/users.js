/** @import { ClusterView } from '@flotilla/wire' */
import { byId, make, renderIfChanged } from './dom.js';
import { countText, NO_VALUE, rateText, sizeText } from './text.js';

/**
 * Lists the users that cause the most load.
 * @param {ClusterView} view
 */
export function showUsers({ status: { users = [] } }) {
  byId('users').hidden = users.length === 0;
  const rows = users.map(({ user, storeId, busiest, connections, operations, bytes, costMs, refused }) => ({
    names: [user || '(none)', storeId, busiest || NO_VALUE],
    figures: [
      countText(connections),
      rateText(operations),
      `${sizeText(Math.round(bytes))}/s`,
      `${(costMs / 10).toFixed(1)} %`,
      rateText(refused),
    ],
  }));
  renderIfChanged(byId('user-rows'), rows, () =>
    rows.map(({ names, figures }) =>
      make(
        'tr',
        {},
        ...names.map((text) => make('td', { class: 'text' }, text)),
        ...figures.map((text) => make('td', { class: 'number' }, text)),
      ),
    ),
  );
}
