/** @import { ClusterView, StatusProblem } from '@flotilla/wire' */
import { byId, make, renderIfChanged } from './dom.js';
import { groupAttributes } from './palette.js';
import { shareOf } from './shards.js';
import { sentence, sizeText } from './text.js';

/** Renders the health summary, problems and active moves. */

/** @param {ClusterView} view */
export function showState({ status, storeId, moves }) {
  const { health, headline, clusterId, configNumber, problems } = status;
  byId('state').dataset.health = health;
  const title = byId('headline');
  // Screen readers announce every update, so skip unchanged text.
  if (title.textContent !== headline) title.textContent = headline;
  document.title = `${health === 'healthy' ? '' : `${health}: `}Flotilla`;
  byId('cluster').textContent =
    `cluster ${clusterId.slice(0, 8)} · config ${configNumber} · seen from ${storeId}`;
  renderIfChanged(byId('problems'), problems, () => problems.map(problemCard));
  renderIfChanged(byId('moves'), moves, () =>
    moves.length === 0 ? [make('li', { class: 'empty' }, 'No moves in progress.')] : moves.map(moveLine),
  );
}

/** @param {StatusProblem} problem */
function problemCard({ severity, what, evidence, next, command }) {
  const card = make('article', { class: 'problem', data: { severity } }, make('strong', {}, sentence(what)));
  card.append(make('p', { class: 'quiet' }, sentence(evidence)), make('p', {}, sentence(next)));
  if (command === '') return card;
  const copy = make('button', {}, 'Copy');
  copy.type = 'button';
  copy.onclick = async () => {
    await navigator.clipboard.writeText(command);
    copy.textContent = 'Copied';
  };
  card.append(make('div', { class: 'command' }, make('code', {}, command), copy));
  return card;
}

/** @param {ClusterView['moves'][number]} move */
function moveLine(move) {
  const { shard, source, target, state, bytesPerSecond, problem } = move;
  const bar = make('progress');
  bar.max = 100;
  bar.value = shareOf(move);
  bar.ariaLabel = `shard ${shard}`;
  const from = source === 0 ? 'new' : make('i', { class: 'swatch', ...groupAttributes(source) });
  const to = make('i', { class: 'swatch', ...groupAttributes(target) });
  const way = make('span', { class: 'group' }, `${shard}`, from, '→', to);
  const rate = state === 'copying' ? `, ${sizeText(bytesPerSecond)}/s` : '';
  return make(
    'li',
    {},
    way,
    bar,
    make('span', { class: 'quiet' }, problem === '' ? `${state}${rate}` : problem),
  );
}
