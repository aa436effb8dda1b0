import { editDistance, UsageError } from '@flotilla/base';
import type { NodeOptions, VersionedMemoryMachine } from './api.ts';
import type { Versioning } from './core/state/program.ts';

type Name = keyof NodeOptions | keyof VersionedMemoryMachine<unknown, unknown, unknown>;

const NAMES: readonly string[] = Object.keys({
  dataDir: 0,
  id: 0,
  peers: 0,
  join: 0,
  electionMs: 0,
  listen: 0,
  tls: 0,
  insecure: 0,
  log: 0,
  onApplied: 0,
  onLeader: 0,
  applyVersion: 0,
  oldestApplyVersion: 0,
  acceptReplayAt: 0,
  validate: 0,
  apply: 0,
  initial: 0,
  snapshot: 0,
  restore: 0,
} satisfies Record<Name, 0>);

/**
 * Throws for an unknown option that resembles a missing one. Returns warnings for the others, because a program may pass
 * its own settings along.
 */
export function checkUnknownOptions(options: NodeOptions): readonly string[] {
  // In a machine without versions, `validate` and similar names are the application's own.
  const isVersioned = (options as Versioning).applyVersion !== undefined;
  const missing = NAMES.filter((name) => !(name in options) && (isVersioned || name !== 'validate'));
  const warnings: string[] = [];
  if (!isVersioned && Object.hasOwn(options, 'validate'))
    warnings.push('the node does not call validate without applyVersion: set applyVersion if it should');
  for (const [name, value] of Object.entries(options)) {
    if (NAMES.includes(name) || value === undefined) continue;
    const isPeers = missing.includes('peers') && /:\d+$/.test(String(value?.[options.id ?? '']));
    const meant = isPeers ? 'peers' : missing.find((each) => resembles(name, each));
    if (meant !== undefined)
      throw new UsageError(`the option ${name} is unknown, but resembles ${meant}: rename it, or remove it`);
    warnings.push(`the option ${name} is unknown and has no effect: remove it${versionHint(name)}`);
  }
  return warnings;
}

function versionHint(name: string): string {
  if (/^(old|min|low).*version$/i.test(name)) return ', or rename it to oldestApplyVersion';
  return /version$/i.test(name) ? ', or rename it to applyVersion if it is the version of apply' : '';
}

/**
 * Allows one edit, because two already reach unrelated words, such as `appVersion` from `applyVersion`. For a short name
 * even one does, such as `pid` from `id`, so that needs the same letters.
 */
function resembles(given: string, known: string): boolean {
  const letters = (word: string): string => [...word.toLowerCase()].sort().join('');
  if (editDistance(given.toLowerCase(), known.toLowerCase()) > 1) return false;
  return known.length > 3 || letters(given) === letters(known);
}
