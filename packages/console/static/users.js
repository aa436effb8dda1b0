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
    figures: {
      connections: countText(connections),
      operations: rateText(operations),
      data: `${sizeText(Math.round(bytes))}/s`,
      cost: `${(costMs / 10).toFixed(1)} %`,
      refused: rateText(refused),
    },
  }));
  renderIfChanged(byId('user-rows'), rows, () =>
    rows.map(({ names, figures }) =>
      make(
        'tr',
        {},
        ...names.map((text) => make('td', { class: 'text' }, text)),
        ...Object.entries(figures).map(([label, text]) =>
          make('td', { class: 'number', data: { label } }, text),
        ),
      ),
    ),
  );
}
