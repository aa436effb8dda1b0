import { HOUR_MS, plural } from '@flotilla/base';
import {
  type CollectionRecord,
  type ConfigExtensions,
  features,
  type TieringConfig,
  type TierRule,
  tierLimits,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { formatMs } from '../text.ts';
import { type ControllerView, type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';
import { needsTakeOver, nextEpoch } from './tier-claim.ts';

export type TierCommand =
  | {
      readonly kind: 'tierInit';
      readonly destination: string;
      /** The number of the config under which the leader found no reference to the current destination. */
      readonly checkedAt?: number | undefined;
    }
  | { readonly kind: 'tierSet'; readonly prefix: string; readonly afterMs: number }
  | { readonly kind: 'tierUnset'; readonly prefix: string }
  | { readonly kind: 'tierRecall'; readonly prefix: string }
  | { readonly kind: 'tierRun' }
  | { readonly kind: 'tierTakeOver' }
  | { readonly kind: 'tierCollected'; readonly collection: CollectionRecord };

const since = features.tiering;
const prefix = field.text(tierLimits.prefixBytes);
const { count } = field;

/** A user, a query or a fragment could carry credentials. */
const DESTINATION = /^(s3:\/\/[a-z0-9][a-z0-9.-]*(\/[^?#]*)?|\/.*)$/;

export const tierCommands: CommandSpecs<TierCommand> = {
  tierInit: {
    since,
    entryFormat: ({ checkedAt }) => (checkedAt === undefined ? undefined : features.destinationChange),
    read: (from, format) => ({
      ...field.all({ destination: field.text(tierLimits.destinationBytes, 1) })(from),
      ...(supports(format, 'destinationChange') && field.all({ checkedAt: field.optional(count) })(from)),
    }),
    decide: (view, { destination, checkedAt }) => initialize(view, destination, checkedAt),
  },
  tierSet: {
    since,
    read: field.all({ prefix, afterMs: count }),
    decide: (view, { prefix, afterMs }) =>
      ifInitialized(view, (tiering) => {
        const text = `values under "${prefix}" are offloaded ${ageText(afterMs)} after their last write`;
        const isSet = tiering.rules.some((rule) => rule.prefix === prefix && rule.afterMs === afterMs);
        return isSet ? unchanged(`${text}, as before`) : withRule(tiering, { prefix, afterMs }, text);
      }),
  },
  tierUnset: {
    since,
    read: field.all({ prefix }),
    decide: (view, { prefix }) =>
      ifInitialized(view, (tiering) => {
        const rules = tiering.rules.filter((rule) => rule.prefix !== prefix);
        return rules.length === tiering.rules.length
          ? unchanged(`there is no tiering rule for "${prefix}"`)
          : changed({ ...tiering, rules }, `remove the tiering rule for "${prefix}"; cold values stay cold`);
      }),
  },
  tierRecall: {
    since,
    read: field.all({ prefix }),
    decide: (view, { prefix }) =>
      ifInitialized(view, (tiering) => {
        // Rules for longer prefixes would take precedence.
        const rules = tiering.rules.filter((rule) => !rule.prefix.startsWith(prefix));
        const text = `values under "${prefix}" are recalled and stay local`;
        return withRule(
          { ...tiering, rules, run: view.config.number + 1 },
          { prefix, afterMs: undefined },
          text,
        );
      }),
  },
  tierRun: {
    since,
    read: () => ({}),
    decide: (view) =>
      ifInitialized(view, (tiering) =>
        changed({ ...tiering, run: view.config.number + 1 }, 'start a tiering pass'),
      ),
  },
  tierTakeOver: {
    since,
    read: () => ({}),
    decide: (view) =>
      ifInitialized(view, (tiering) => {
        const { destination, owner, takenOverBy = owner } = tiering;
        if (takenOverBy === view.clusterId && !needsTakeOver(view.config))
          return unchanged(`this cluster already owns its objects in ${destination}`);
        return changed(
          { ...tiering, takenOverBy: view.clusterId, run: view.config.number + 1 },
          `take over the objects of cluster ${takenOverBy} in ${destination}, and delete those that this cluster does not need`,
          nextEpoch(view.config, { isAdopted: true }),
        );
      }),
  },
  tierCollected: {
    since,
    read: field.all({
      collection: field.record<CollectionRecord>({
        run: count,
        timeMs: count,
        objects: count,
        objectBytes: count,
        unreferencedBytes: count,
      }),
    }),
    decide: (view, { collection }) =>
      ifInitialized(view, (tiering) => {
        const last = tiering.collection;
        return last !== undefined && (collection.run - last.run || collection.timeMs - last.timeMs) <= 0
          ? unchanged('this collection or a later one is already recorded')
          : changed({ ...tiering, collection }, 'a collection of unreferenced objects completed');
      }),
  },
};

function initialize(view: ControllerView, destination: string, checkedAt: number | undefined): Decision {
  const { config, clusterId } = view;
  if (!DESTINATION.test(destination))
    return refused(
      'bad-request',
      'the destination must be s3://BUCKET[/PATH], without credentials, or an absolute path',
    );
  const current = config.extensions?.tiering?.destination;
  if (current === destination) return unchanged(`cold values are already stored in ${destination}`);
  if (checkedAt !== undefined)
    return ifInitialized(view, (tiering) => changeDestination(view, tiering, destination, checkedAt));
  if (current !== undefined)
    return refused(
      'bad-request',
      `cold values are stored in ${current}, and the destination cannot be changed`,
    );
  const tiering = { destination, owner: clusterId, rules: [], run: 0, collection: undefined };
  return changed(tiering, `store cold values in ${destination}`);
}

/** Keeps only the rules: all other state describes the former destination. The new run ends the passes and the collection there. */
function changeDestination(
  { config, clusterId }: ControllerView,
  { rules, destination: former, owner }: TieringConfig,
  destination: string,
  checkedAt: number,
): Decision {
  const offloading = rules.find(({ afterMs }) => afterMs !== undefined);
  if (offloading !== undefined)
    return refused(
      'destination-in-use',
      `the rule for "${offloading.prefix}" offloads values to ${former}: run flotilla tier recall '' --wait first`,
    );
  if (checkedAt !== config.number)
    return refused(
      'destination-in-use',
      `the config changed during the search for references to ${former}: try again`,
      'backoff',
    );
  const tiering = { destination, owner: clusterId, rules, run: config.number + 1, collection: undefined };
  const cause = `store cold values in ${destination}`;
  const message = `${cause}\nthe objects in ${former}/${owner} are left in place. If this cluster is a clone, its original still needs them, and so does any copy of the disks`;
  return {
    kind: 'changed',
    cause,
    message,
    extensions: { tiering, ...nextEpoch(config, { isAdopted: false }) },
  };
}

function ageText(ms: number): string {
  if (ms === 0 || ms % HOUR_MS !== 0) return formatMs(ms);
  const hours = ms / HOUR_MS;
  return hours % 24 === 0 ? plural(hours / 24, 'day') : `${hours} h`;
}

function ifInitialized({ config }: ControllerView, decide: (tiering: TieringConfig) => Decision): Decision {
  const tiering = config.extensions?.tiering;
  return tiering === undefined
    ? refused('bad-request', 'tiering has no destination: run flotilla tier init first')
    : decide(tiering);
}

function withRule(tiering: TieringConfig, rule: TierRule, text: string): Decision {
  const rules = [...tiering.rules.filter(({ prefix }) => prefix !== rule.prefix), rule];
  if (rules.length > tierLimits.rules)
    return refused('limit-reached', `a cluster can have ${tierLimits.rules} tiering rules: remove one first`);
  return changed(
    { ...tiering, rules: rules.sort((left, right) => (left.prefix < right.prefix ? -1 : 1)) },
    text,
  );
}

function changed(tiering: TieringConfig, cause: string, others: ConfigExtensions = {}): Decision {
  return { kind: 'changed', cause, message: cause, extensions: { ...others, tiering } };
}
