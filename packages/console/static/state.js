/** @import { ClusterView, FaultTolerance, StandbyStatus, StatusProblem } from '@flotilla/wire' */
/** @import { History } from './history.js' */
import { byId, make, progressBar, renderIfChanged, setText } from './dom.js';
import { groupAttributes } from './palette.js';
import { shareOf } from './shards.js';
import { durationText, pluralText, sentence, sizeText, timeText } from './text.js';

/** Renders the health summary, problems and active moves. */

/** The loss of a zone causes dozens of problems, which would fill the page. */
const PROBLEMS_SHOWN = 2;

const choices = new Intl.ListFormat('en-GB', { type: 'disjunction' });

/** @param {ClusterView} view */
export function showState({ status, storeId, moves, lastBackup, tiering, atMs }) {
  const {
    health,
    headline,
    clusterId,
    configNumber,
    problems,
    tolerance,
    lastRestorePointMs: pointMs,
  } = status;
  byId('state').dataset.health = health;
  setText(byId('health'), health);
  byId('state').title = headline;
  byId('headline').dataset.health = health;
  setText(byId('headline'), headline);
  document.title = `${health === 'healthy' ? '' : `${health}: `}Flotilla`;
  byId('cluster').textContent =
    `cluster ${clusterId.slice(0, 8)} · config ${configNumber} · seen from ${storeId}`;
  showProblems(problems);
  byId('moves-card').hidden = moves.length === 0;
  renderIfChanged(byId('moves'), moves, () => moves.map(moveLine));
  setText(byId('tolerance'), tolerance ? `Can fail now: ${toleranceText(tolerance)}` : '');
  byId('tolerance').dataset.stores = `${tolerance?.stores}`;
  setText(
    byId('restore-point'),
    pointMs ? `Last restore point: ${durationText(Math.max(0, atMs - pointMs))} ago` : '',
  );
  setText(
    byId('backup'),
    status.standby?.sourceClusterId ? standbyText(status.standby) : backupText(lastBackup, atMs),
  );
  byId('tiering').hidden = tiering === undefined;
  if (tiering !== undefined) setText(byId('tiering'), tieringText(tiering));
}

/** @param {StandbyStatus} standby */
function standbyText({ sourceClusterId = '', lagMs }) {
  const lag = lagMs === undefined ? 'not loaded yet' : `lag ${durationText(lagMs)}`;
  return `Standby of cluster ${sourceClusterId.slice(0, 8)}: ${lag}`;
}

/** @param {FaultTolerance} tolerance */
function toleranceText({ stores, nodes, zones, regions }) {
  if (stores === 0) return 'no store';
  const counts = Object.entries({ store: stores, node: nodes, zone: zones, region: regions });
  const some = counts.flatMap(([noun, count]) => (count ? pluralText(count, noun) : []));
  const none = counts.flatMap(([noun, count]) => (count === 0 ? noun : []));
  return choices.format(some) + (none.length > 0 ? `, but no ${choices.format(none)}` : '');
}

/** @param {NonNullable<ClusterView['tiering']>} tiering */
function tieringText({ groups, unreachable, collection }) {
  const parts = [
    `${sizeText(groups.reduce((sum, { localBytes }) => sum + localBytes, 0))} local`,
    `${sizeText(groups.reduce((sum, { coldBytes }) => sum + coldBytes, 0))} cold`,
    `${sizeText(collection?.unreferencedBytes ?? 0)} unreferenced`,
  ];
  return `Tiering: ${unreachable.length > 0 ? 'at least ' : ''}${parts.join(' · ')}`;
}

/**
 * @param {ClusterView['lastBackup']} backup
 * @param {number} nowMs
 */
function backupText(backup, nowMs) {
  if (backup === undefined) return 'No backup has been recorded.';
  const minutes = Math.floor((nowMs - backup.timeMs) / 60_000);
  return `Last backup: ${minutes < 1 ? 'less than a minute' : durationText(minutes * 60_000)} ago (${backup.id})`;
}

/**
 * Says what the charts lack.
 * @param {History} history
 */
export function showOmissions({ columns }) {
  // The stores of a new cluster start at slightly different times.
  const partial = columns.slice(1).findLast(({ isPartial }) => isPartial);
  setText(
    byId('partial'),
    partial
      ? `Until ${timeText(partial.atMs)}, the charts omit stores that are down or have no history for that time.`
      : '',
  );
}

/** @param {readonly StatusProblem[]} problems the most severe first */
function showProblems(problems) {
  const first = problems.filter(({ severity }) => severity !== 'advice').slice(0, PROBLEMS_SHOWN);
  const rest = problems.filter((problem) => !first.includes(problem));
  renderIfChanged(byId('problems'), first, () => first.map(problemCard));
  renderIfChanged(byId('other-problems'), rest, () => rest.map(problemCard));
  byId('findings').hidden = rest.length === 0;
  setText(byId('findings-count'), pluralText(rest.length, first.length > 0 ? 'more finding' : 'note'));
  setText(byId('findings-text'), rest.map(({ what }) => what).join(' · '));
}

/** @param {StatusProblem} problem */
function problemCard({ severity, what, evidence, next, command }) {
  const card = make('article', { class: 'problem', data: { severity } }, make('strong', {}, sentence(what)));
  card.append(make('p', { class: 'quiet' }, sentence(evidence)), make('p', {}, sentence(next)));
  if (command === '') return card;
  const code = make('code', {}, command);
  const copy = make('button', {}, 'Copy');
  copy.type = 'button';
  copy.onclick = async () => {
    try {
      await navigator.clipboard.writeText(command);
      copy.textContent = 'Copied';
    } catch {
      // Browsers offer the clipboard only over HTTPS and on loopback.
      getSelection()?.selectAllChildren(code);
      copy.textContent = 'Selected';
    }
  };
  card.append(make('div', { class: 'command' }, code, copy));
  return card;
}

/** @param {ClusterView['moves'][number]} move */
function moveLine(move) {
  const { shard, source, target, state, bytesPerSecond, problem } = move;
  const bar = progressBar(shareOf(move), `shard ${shard}`);
  /** @param {number} gid */
  const group = (gid) =>
    gid === 0 ? ['new'] : [make('i', { class: 'swatch', ...groupAttributes(gid) }), `${gid}`];
  const way = make(
    'span',
    { class: 'group' },
    make('span', {}, `shard ${shard}`),
    ...group(source),
    ' →',
    ...group(target),
  );
  const rate = state === 'copying' ? `, ${sizeText(bytesPerSecond)}/s` : '';
  const text = make('span', { class: 'quiet' }, problem === '' ? `${state}${rate}` : problem);
  return make('li', {}, way, ...(state === 'waiting' ? [] : [bar]), text);
}
