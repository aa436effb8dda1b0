import { formatList, plural, quote, shell, usualVoterCount } from '@flotilla/base';
import { receivers } from '@flotilla/base/internal/store-choice';
import {
  type Db,
  type PlacedPrefix,
  type PrefixPlacement,
  RefusedError,
  type SplitOptions,
} from '@flotilla/client';
import type { Context } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { polls, transientFailures } from '../../framework/poll.ts';
import { interrupted, untilSignal } from '../../framework/signals/until-signal.ts';
import { tableLines } from '../../framework/text/table.ts';
import { printChange } from '../config/change.ts';
import { waitForMoves } from '../moves/wait.ts';
import { placeGroups, storesWithLoad } from './placement.ts';

/** The part of `placement` that shows and sets the rules of prefixes. */

const POLL_MS = 300;
const FAILURES_MAX = 20;

export function prefixLines(prefixes: readonly PlacedPrefix[]): readonly string[] {
  return tableLines(
    ['PREFIX', 'REGIONS', 'SHARD', 'GROUP', 'STATE'].map((title) => ({ title })),
    prefixes.map(({ prefix, regions, shards, groups, obstacle = 'placed' }) => [
      prefix,
      regions.join(', '),
      formatList(shards),
      formatList(groups),
      obstacle,
    ]),
  );
}

export async function showPrefix({ output }: Context, { admin }: Db, prefix: string): Promise<void> {
  const found = (await admin.placedPrefixes()).prefixes.find((each) => each.prefix === prefix);
  if (found === undefined)
    throw new CommandFailure(
      `there is no placement rule for ${quote(prefix)}: set one with --regions, or list all with flotilla placement`,
    );
  if (output.json) await output.value(found);
  else for (const line of prefixLines([found])) await output.line(line);
}

/** Sets a rule, and waits until no copy of its shards is left outside its regions. */
export async function placePrefix(
  context: Context,
  database: Db,
  rule: PrefixPlacement,
  { plan, join }: { readonly plan: boolean; readonly join?: number | undefined },
): Promise<void> {
  const { output } = context;
  const group = join === undefined ? undefined : await chooseStores(database, join);
  let step: string | undefined;
  const onProgress: SplitOptions['onProgress'] = ({ message }) => {
    if (message !== step) output.note(message);
    step = message;
  };
  const result = await database.admin
    .placePrefix(rule.prefix, rule.regions, { plan, group, onProgress })
    .catch(async (error) => {
      if (!(error instanceof RefusedError) || error.details.reason !== 'no-group-left') throw error;
      throw new RefusedError(`${error.message}\n${await newGroupAdvice(database, rule)}`, {
        details: error.details,
      });
    });
  // Shards that have yet to split have no sizes, so only the message describes their moves.
  if (plan && !output.json && result.changed && result.plan === undefined)
    for (const line of result.message.split('\n')) await output.line(`plan: ${line}`);
  else await printChange(context, result, plan);
  if (plan) return;
  await waitForMoves(output, database, result);
  await output.flush();
  const placed = await untilSignal(async (signal) => {
    const source = { signal, poll: () => database.admin.placedPrefixes({ signal }) };
    let shown: string | undefined;
    for await (const { value } of polls(source, POLL_MS, transientFailures(FAILURES_MAX))) {
      if (value.configNumber < result.configNumber) continue;
      const state = value.prefixes.find(({ prefix }) => prefix === rule.prefix);
      if (state === undefined || state.regions.some((region) => !rule.regions.includes(region)))
        throw new CommandFailure(
          `another command changed the rule for ${quote(rule.prefix)}: see flotilla placement`,
        );
      if (state.obstacle === undefined) return state;
      if (state.obstacle !== shown) output.note(`waiting: ${state.obstacle}`);
      shown = state.obstacle;
    }
    return undefined;
  });
  if (placed === undefined)
    throw interrupted('the rule is set, but not confirmed: run the command again to wait for it');
  if (output.json) await output.value(placed);
  else
    await output.line(
      `prefix ${quote(placed.prefix)} is placed: all its replicas are in ${formatList(placed.regions)}`,
    );
}

async function chooseStores({ admin }: Db, gid: number): Promise<{ gid: number; stores: readonly string[] }> {
  const [config, status] = await Promise.all([admin.config(), admin.status()]);
  return { gid, stores: placeGroups({ [gid]: undefined }, status, config)[gid] ?? [] };
}

async function newGroupAdvice({ admin }: Db, { prefix, regions }: PrefixPlacement): Promise<string> {
  const [config, status] = await Promise.all([admin.config(), admin.status()]);
  const policies = config.extensions?.placements ?? {};
  const gid = (config.groups.at(-1)?.gid ?? 0) + 1;
  const inside = receivers(storesWithLoad(config, status)).filter(({ region = '' }) =>
    regions.includes(region),
  );
  const missing = usualVoterCount(config.groups) - inside.length;
  const list = regions.join(',');
  // The group would inherit rules, such as `--survive region`, that these regions may be unable to meet.
  const clear = (policies[gid] ?? policies.default) === undefined ? '' : ' --clear';
  return [
    missing > 0
      ? `Start ${plural(missing, 'more store')} with --region ${regions.join(' or ')}. Then create the group:`
      : 'Create the group:',
    shell`  flotilla placement ${gid} --regions ${list}` + clear,
    shell`  flotilla placement --prefix ${prefix} --regions ${list} --join ${gid}`,
  ].join('\n');
}
