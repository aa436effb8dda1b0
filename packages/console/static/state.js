/** @import { ClusterView, OverallProgress, StatusProblem } from '@flotilla/wire' */
/** @import { History } from './history.js' */
import { byId, make, renderIfChanged, setText } from './dom.js';
import { groupAttributes } from './palette.js';
import { shareOf } from './shards.js';
import { durationText, pluralText, sentence, sizeText, timeText } from './text.js';

/** Renders the health summary, problems and active moves. */

/** @param {ClusterView} view */
export function showState({ status, storeId, moves, progress, lastBackup, tiering, atMs }) {
  const { health, headline, clusterId, configNumber, problems } = status;
  byId('state').dataset.health = health;
  setText(byId('headline'), headline);
  document.title = `${health === 'healthy' ? '' : `${health}: `}Flotilla`;
  byId('cluster').textContent =
    `cluster ${clusterId.slice(0, 8)} · config ${configNumber} · seen from ${storeId}`;
  renderIfChanged(byId('problems'), problems, () => problems.map(problemCard));
  renderIfChanged(byId('moves'), moves, () =>
    moves.length === 0 ? [make('li', { class: 'empty' }, 'No moves in progress.')] : moves.map(moveLine),
  );
  showProgress(progress);
  setText(byId('backup'), backupText(lastBackup, atMs));
  byId('tiering').hidden = tiering === undefined;
  if (tiering !== undefined) setText(byId('tiering'), tieringText(tiering));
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
 * @param {ClusterView} view
 * @param {History} history
 */
export function showOmissions({ status, counters = [] }, { columns }) {
  const reporting = new Set(counters.map(({ storeId }) => storeId));
  const older = status.stores.filter(({ storeId, up }) => up && !reporting.has(storeId));
  const names = older.map(({ storeId }) => storeId).join(', ');
  byId('older').hidden = older.length === 0;
  setText(byId('older'), `Stores of an older version report no errors, key counts, CPU or memory: ${names}.`);
  // The stores of a new cluster start at slightly different times.
  const partial = columns.slice(1).findLast(({ isPartial }) => isPartial);
  const cause = 'a store has no history because it started later, is down or runs an older version';
  setText(
    byId('partial'),
    partial ? `Until ${timeText(partial.atMs)}, totals may be too low: ${cause}.` : '',
  );
}

/** @param {OverallProgress | undefined} progress */
function showProgress(progress) {
  byId('progress').hidden = progress === undefined;
  if (progress === undefined) return;
  const { shards, totalShards, bytes, totalBytes, percent, isPaused, etaMs } = progress;
  const estimate = etaMs === undefined ? 'no estimate' : `about ${durationText(Math.max(1_000, etaMs))} left`;
  const parts = [
    `${percent} %`,
    `${shards} of ${pluralText(totalShards, 'shard')}`,
    `${sizeText(bytes)} of ${sizeText(totalBytes)}`,
    isPaused ? 'paused' : estimate,
  ];
  setText(byId('progress-text'), parts.join(' · '));
  byId('progress-bar').setAttribute('value', `${percent}`);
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
  const bar = make('progress');
  bar.max = 100;
  bar.value = shareOf(move);
  bar.ariaLabel = `shard ${shard}`;
  const from = source === 0 ? 'new' : make('i', { class: 'swatch', ...groupAttributes(source) });
  const to = make('i', { class: 'swatch', ...groupAttributes(target) });
  const way = make('span', { class: 'group' }, `${shard}`, from, '→', to);
  const rate = state === 'copying' ? `, ${sizeText(bytesPerSecond)}/s` : '';
  const text = make('span', { class: 'quiet' }, problem === '' ? `${state}${rate}` : problem);
  return make('li', {}, way, ...(state === 'waiting' ? [] : [bar]), text);
}
